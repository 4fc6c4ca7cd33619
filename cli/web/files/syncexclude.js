// Excludes subfolders of a synced folder on this computer, and takes that back.

import { APIError, all, one, post } from './api.js'
import { browse } from './browse.js'
import { ask, h, keyed } from './dom.js'
import { pathIn } from './here.js'
import { t } from './lang.js'
import { buttonFor, isUsable } from './syncparts.js'
import { among, visible } from './text.js'

/** @type {(subfolder: string) => string} makePattern returns a pattern that matches only the folder at this path. */
export const makePattern = subfolder => '/' + subfolder.replace(/[\\*?[]/g, '\\$&') + '/'

/** @type {(pattern: string) => string} describePattern reverses makePattern, and returns other patterns as they are. */
function describePattern(pattern) {
  const subfolder = pattern.slice(1, -1).replace(/\\(.)/g, '$1')
  return makePattern(subfolder) === pattern ? subfolder : pattern
}

/** @type {(dir: string, name: string) => import('./syncparts.js').Part} */
export function makeExclusions(dir, name) {
  const list = h('ul', { class: 'inner', 'aria-label': t.onThing(t.excludedHere, name) })
  const excluded = h('div', {}, h('h4', {}, t.excludedHere), list)
  const add = buttonFor(t.excludeSubfolder, name, () => excludeSubfolder(dir))
  return {
    element: h('div', { class: 'panel' }, excluded, h('p', {}, add)),
    update(folder) {
      const patterns = [...new Set(folder.exclude)]
      const moved = folder.exclude_moved ?? []
      keyed(list, [...patterns, ...moved], pattern => moved.includes(pattern) + pattern,
        pattern => moved.includes(pattern) ? makeMovedRow(pattern) : makeRow(dir, pattern))
      excluded.hidden = !patterns.length
      return isUsable(folder)
    },
  }
}

/** @type {(dir: string, pattern: string) => {element: HTMLElement}} */
function makeRow(dir, pattern) {
  const isException = pattern.startsWith('!')
  if (isException) return { element: h('li', { class: 'meta' }, t.exceptFor(among(describePattern(pattern.slice(1))))) }
  const name = describePattern(pattern)
  const include = buttonFor(t.syncAgainDots, among(name),
    () => ask(t.syncAgainAsk(among(name)), t.syncAgainMeans, t.syncAgain, () => setPattern(dir, pattern, false)))
  return { element: h('li', { class: 'item' }, h('bdi', { class: 'text' }, visible(name)), h('div', { class: 'acts' }, include)) }
}

/** @type {(pattern: string) => {element: HTMLElement}} makeMovedRow has no button, because the path ends with the rule that has named it. */
const makeMovedRow = pattern => ({ element: h('li', { class: 'meta' }, t.alsoAfterRename(among(describePattern(pattern)))) })

/** @type {(dir: string) => Promise<void>} The user chooses on the disk, because patterns match the names that folders have there. */
async function excludeSubfolder(dir) {
  const chosen = await browse(t.chooseToExclude, { top: dir })
  if (!chosen) return
  const subfolder = await findSubfolder(dir, chosen.path)
  const effects = [h('p', {}, t.excludeMeans), h('p', { class: 'warn' }, t.excludeIsNotPrivate)]
  await ask(t.excludeAsk(among(subfolder)), effects, t.exclude, () => setPattern(dir, makePattern(subfolder), true))
}

/** @type {(dir: string, path: string) => Promise<string>} findSubfolder checks a path, which may be typed, and makes it relative to dir. */
async function findSubfolder(dir, path) {
  const { trail } = await one('folders', { path })
  const below = trail.filter(step => step.path !== dir && step.path.startsWith(pathIn(dir, '')))
  if (!below.length) throw new Error(t.notASubfolder(among(dir)))
  return below.map(step => step.name).join('/')
}

/**
 * setPattern adds or removes one pattern. A request replaces all patterns, so it repeats the present ones.
 * @type {(dir: string, pattern: string, isWanted: boolean) => Promise<void>}
 */
async function setPattern(dir, pattern, isWanted) {
  const folder = (await all('sync')).find(other => other.dir === dir)
  if (!folder) throw new APIError({ kind: 'not_synced' }) // the request would begin to sync it
  const present = folder.exclude ?? []
  const isDone = isWanted ? present.at(-1) === pattern : !present.includes(pattern)
  if (isDone) return // a request that changes nothing would make a code
  const others = present.filter(other => other !== pattern)
  const last = isWanted ? pattern : '' // the empty pattern confirms that a rule ends
  await post('sync', { dir, exclude: [...others, last], no_code_for_patterns: true, detached: true })
}
