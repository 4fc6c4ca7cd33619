// Finds what the oldest browsers can't run in the pages' scripts, styles and HTML. The facts are from MDN's compatibility data.
//
//   node browsers.js FILE…
//
// It compares names, so it also sees into strings and into HTML. The language's own additions, such as Map.groupBy, are
// left to the lib in tsconfig.json, because only types tell an iterator's map from an array's. A line with @supports
// is not checked, and neither is the block that it opens.
import data from '@mdn/browser-compat-data' with { type: 'json' }
import { readFileSync } from 'node:fs'

/** @import { BrowserName, Identifier } from '@mdn/browser-compat-data' */

/** @type {[BrowserName, number][]} */
const oldest = [['safari', 16], ['safari_ios', 16], ['firefox', 115], ['chrome', 110]]

const harmless = new Set([
  'Notification', 'Notification.requestPermission', 'createWritable', 'release', // the pages ask whether the browser has them
  'autofocus', 'webkitdirectory', // phones ignore them
  'color-mix', 'field-sizing', 'text-wrap', 'user-select', // only looks
  'getPublicKey', // of our library for curves
])

/** @type {(feature: Identifier, browser: BrowserName) => number} findVersion returns Infinity if no release has a feature. */
function findVersion(feature, browser) {
  const supports = [feature.__compat?.support[browser] ?? []].flat()
  const plain = supports.filter(one => !one.flags && !one.prefix && !one.alternative_name && one.version_added)
  return Math.min(...plain.map(one => parseFloat(String(one.version_added).replace('≤', '')) || Infinity))
}

/** @type {(feature: Identifier) => boolean} */
const isOld = feature => oldest.every(([browser, version]) => findVersion(feature, browser) <= version)

/** @type {(feature: Identifier) => boolean} What a browser still lacks today has many everyday names, and is asked for before its use. */
const isMissing = feature => !isOld(feature) && oldest.every(([browser]) => findVersion(feature, browser) < Infinity)

/** @type {(group: Identifier) => [string, Identifier][]} */
const listParts = group => /** @type {[string, Identifier][]} */ (Object.entries(group).filter(([name]) => name !== '__compat'))

/** @type {(group: Identifier) => [string, Identifier][]} */
const listMembers = group => listParts(group).flatMap(([, owner]) => listParts(owner))

/** @type {(features: [string, Identifier][]) => Set<string>} findMissing leaves out a name that also has an old meaning. */
function findMissing(features) {
  const old = new Set(features.filter(([, feature]) => isOld(feature)).map(([name]) => name))
  return new Set(features.filter(([name, feature]) => isMissing(feature) && !old.has(name)).map(([name]) => name))
}

const { api, css, html, javascript } = data
const members = findMissing([...listMembers(api), ...listMembers(javascript.builtins)])
const globals = findMissing(listParts(api))
const attributes = findMissing([...listParts(html.global_attributes), ...listMembers(html.elements)])
const selectors = findMissing(listParts(css.selectors))
const properties = findMissing(listParts(css.properties))
const atRules = findMissing(listParts(css['at-rules']))
const functionsAndUnits = findMissing([...listParts(css.types), ...listMembers(css.types)])

/** @type {(feature?: Identifier) => boolean} */
const isKnownAndMissing = feature => Boolean(feature?.__compat && isMissing(feature))

/** @typedef {[RegExp, (match: string[]) => boolean]} Rule a pattern, and whether the browsers lack what it has matched */

/** @type {Rule[]} */
const scriptRules = [
  [/\(\?<[=!]/g, () => isMissing(javascript.regular_expressions.lookbehind_assertion)],
  [/\b([A-Z]\w+)\.(\w+)/g, ([, owner, name]) => isKnownAndMissing(api[owner]?.[name + '_static'])],
  [/(?<=new |instanceof )\w+/g, ([name]) => globals.has(name)],
  [/(?<=[\w)\]]\.)\w+\b(?!\?\.)/g, ([name]) => members.has(name) && (/[A-Z]/.test(name) || attributes.has(name))], // single words are mostly our own
  [/(?<=[{,] )\w+(?=:)/g, ([name]) => attributes.has(name) || (/^aria[A-Z]/.test(name) && members.has(name))],
  [/(?<=addEventListener\(')\w+/g, ([name]) => members.has(name + '_event')],
  [/:([a-z-]+)\(|:(popover-open)/g, ([, called, plain]) => selectors.has(called ?? plain)],
]

/** @type {Rule[]} */
const styleRules = [
  [/(?<=:)[a-z-]+/g, ([name]) => selectors.has(name)],
  [/(?<=[{;] *|^ +)[a-z-]+(?=: )/g, ([name]) => properties.has(name)],
  [/([a-z-]+): ([a-z-]+)/g, ([, name, value]) => !properties.has(name) && isKnownAndMissing(css.properties[name]?.[value])],
  [/(?<=@)[a-z-]+/g, ([name]) => atRules.has(name)],
  [/(?<= )[a-z-]+(?=\()|(?<=\d)[a-z]+\b/g, ([name]) => functionsAndUnits.has(name)],
  [/(?<!&)&[ .:>]/g, () => isMissing(css.selectors.nesting)],
]

/** @type {Rule[]} */
const markupRules = [[/(?<=<\w[^<>]* )[a-z]+(?=[= >])/g, ([name]) => attributes.has(name)]]

/** @type {Record<string, Rule[]>} */
const rulesByEnding = { js: scriptRules, css: styleRules, html: [...scriptRules, ...styleRules, ...markupRules] }

/** @type {(text: string) => string} blankUnchecked keeps the numbers of the lines. */
const blankUnchecked = text => text.replace(/@supports.*\{\n[^]*?\n\}|@supports.*|\/\*[^]*?\*\/|(?<=^| )\/\/ .*/gm, part => part.replace(/./g, ''))

/** @type {(file: string, text: string) => {line: number, name: string}[]} */
export function findTooNew(file, text) {
  const rules = rulesByEnding[file.slice(file.lastIndexOf('.') + 1)]
  return blankUnchecked(text).split('\n').flatMap((line, i) => rules
    .flatMap(([pattern, isLacking]) => [...line.matchAll(pattern)].filter(isLacking))
    .filter(([name]) => !harmless.has(name))
    .map(([name]) => ({ line: i + 1, name })))
}

if (import.meta.main) {
  for (const file of process.argv.slice(2)) {
    for (const { line, name } of findTooNew(file, readFileSync(file, 'utf8'))) {
      console.error(`${file}:${line}: ${name} is too new for Safari 16, Firefox 115 or Chrome 110`)
      process.exitCode = 1
    }
  }
}
