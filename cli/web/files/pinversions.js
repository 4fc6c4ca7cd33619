// Lists the versions of a pin, and restores one of them, or some of its files, on this computer.

import { all, one } from './api.js'
import { $, act, button, h, show } from './dom.js'
import { makeGaps } from './gaps.js'
import { here, pathIn } from './here.js'
import { t } from './lang.js'
import { showChoice } from './pictures.js'
import { askToRestore } from './recovery.js'
import { dayAndClock, size, visible, who, whoAll } from './text.js'
import { get } from './transfers.js'

/**
 * @typedef {object} Version an entry of GET /pins/versions
 * @property {string} [what] the text with which a download gets it; missing if this computer can't open it
 * @property {string} pin the name of its pin, as the members see it
 * @property {string} kind
 * @property {number} size
 * @property {{ kind: string, size: number }} [sealed] the decrypted file or folder
 * @property {string} date
 * @property {string} by
 * @property {string[]} copies the members that are online and have all of it
 * @property {boolean} [current]
 * @property {import('./gaps.js').Gaps} [gaps]
 * @property {{ change: string, what?: string, size: number }} [path] what it has at the path from the request
 */

/**
 * showVersions asks the members for the versions of a name, and shows them in the dialog.
 * @param {string} group its ID
 * @param {string} name
 * @param {string} title
 * @returns {Promise<void>}
 */
export async function showVersions(group, name, title) {
  const found = await one('pins/versions', { group, name })
  show(t.versionsOfPin(title), makePathForm(group, name, found.versions),
    h('ul', { class: 'inner', 'aria-label': t.versions }, found.versions.map(v => makeVersion(group, found.name, v))),
    found.silent && h('p', { class: 'warn' }, t.mayHaveVersions(whoAll(found.silent))),
    found.outdated && h('p', { class: 'warn' }, t.keepsNoVersions(whoAll(found.outdated))),
    h('p', { class: 'quiet' }, t.restoresBeside))
}

const suggestionsMax = 10000

/**
 * makePathForm asks for a file of a pinned folder, and lists the versions in which it has changed. It suggests the files of the newest
 * version, but also takes a deleted one. It returns nothing if this computer can open no version of a folder.
 * @param {string} group
 * @param {string} name
 * @param {Version[]} versions
 * @returns {HTMLElement | undefined}
 */
function makePathForm(group, name, versions) {
  const newest = versions.find(v => v.what && v.copies.length > 0 && (v.sealed ?? v).kind === 'dir')
  if (!newest) return

  const suggestions = h('datalist', { id: 'pin-paths' })
  const input = h('input', { name: 'path', list: 'pin-paths', required: true, autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false' })
  input.addEventListener('input', async () => {
    const entries = await all('entries', { what: newest.what }, suggestionsMax).catch(() => []) // the user can still type a path
    suggestions.replaceChildren(...entries.map(entry => h('option', { value: entry.path })))
  }, { once: true })

  const changes = h('div', { 'aria-live': 'polite' })
  const list = async () => {
    changes.replaceChildren()
    const found = await one('pins/versions', { group, name, path: input.value })
    changes.append(h('ul', { class: 'inner', 'aria-label': t.versionsOfPin(visible(found.path)) }, found.versions.map(v => makePathVersion(found.path, v))),
      h('h3', {}, t.versionsOfWholeFolder))
  }
  return h('div', {},
    h('form', { class: 'row', onsubmit: act(list) }, h('label', {}, t.versionsOfOneFile, input), suggestions, h('button', {}, t.listChanges)),
    changes)
}

/** @type {(path: string, v: Version) => HTMLElement} */
function makePathVersion(path, v) {
  const date = dayAndClock(v.date)
  const meta = [t.pathChange[v.path.change], v.path.what && size(v.path.size), who(v.by)]
  const label = t.onThing(t.restoreVersion, `${visible(path)} · ${date}`)
  return h('li', { class: 'item' },
    h('div', { class: 'text' }, h('p', {}, date), h('p', { class: 'meta' }, meta.filter(Boolean).join(' · '))),
    v.path.what && h('div', { class: 'acts' }, button(t.restoreVersion, label, () => restore(v, { path }))))
}

/** @type {(group: string, name: string, v: Version) => HTMLElement} */
function makeVersion(group, name, v) {
  const date = dayAndClock(v.date)
  const content = v.sealed ?? v
  const meta = [v.current && t.currentVersion, size(content.size), (v.sealed || !v.what) ? t.isSealed : t.isReadable, who(v.by), t.completeCopies(v.copies.length)]
  const choose = () => showChoice(`${name} · ${date}`, v.what, part => restore(v, { name, ...part }))
  const needsPhrase = !v.what && v.copies.length > 0
  const unlock = () => askToRestore({ group, pin: v.pin, at: v.date, dir: pathIn(here.folder, nameFolder(v.date)) })
  return h('li', { class: 'item' },
    h('div', { class: 'text' }, h('p', {}, date), h('p', { class: 'meta' }, meta.filter(Boolean).join(' · ')), makeGaps(v.gaps)),
    needsPhrase && h('div', { class: 'acts' }, button(t.restoreWithPhraseDots, t.onThing(t.restoreWithPhrase, date), unlock)),
    v.what && h('div', { class: 'acts' },
      content.kind === 'dir' && Object.assign(button(t.lookInside, t.onThing(t.lookInside, date), choose), { className: 'plain' }),
      button(t.restoreVersion, t.onThing(t.restoreVersion, date), () => restore(v, { name }))))
}

/**
 * restore saves a version in a new folder, so that it meets neither the original nor an earlier restore.
 * @param {Version} v
 * @param {{ name?: string, include?: string[], path?: string }} part
 * @returns {Promise<void>}
 */
async function restore(v, part) {
  await get({ what: v.what, ...part, dir: pathIn(here.folder, nameFolder(v.date)), new_dir: true })
  $('dialog').close()
}

/**
 * nameFolder returns a local time, such as "2026-03-01 22.00.05", which every file system accepts as a name.
 * @param {string} time
 * @returns {string}
 */
function nameFolder(time) {
  const at = new Date(time)
  const local = new Date(at.getTime() - at.getTimezoneOffset() * 60_000)
  return local.toISOString().slice(0, 19).replace('T', ' ').replaceAll(':', '.')
}
