// Lists the versions of a pin, and restores one of them, or some of its files, on this computer.

import { one } from './api.js'
import { $, button, h, show } from './dom.js'
import { makeGaps } from './gaps.js'
import { here, pathIn } from './here.js'
import { t } from './lang.js'
import { showChoice } from './pictures.js'
import { askToRestore } from './recovery.js'
import { dayAndClock, size, who, whoAll } from './text.js'
import { get } from './transfers.js'

/**
 * @typedef {object} Version an entry of GET /pins/versions
 * @property {string} [what] the text with which a download gets it; missing if this computer can't open it
 * @property {string} kind
 * @property {number} size
 * @property {{ kind: string, size: number }} [sealed] the decrypted file or folder
 * @property {string} date
 * @property {string} by
 * @property {string[]} copies the members that are online and have all of it
 * @property {boolean} [current]
 * @property {import('./gaps.js').Gaps} [gaps]
 */

/**
 * showVersions asks the members for the versions of a name, and shows them in the dialog.
 * @param {string} group
 * @param {string} name
 * @param {string} title
 * @returns {Promise<void>}
 */
export async function showVersions(group, name, title) {
  const found = await one('pins/versions', { group, name })
  show(t.versionsOfPin(title), h('ul', { class: 'inner', 'aria-label': t.versions }, found.versions.map(v => makeVersion(name, found.name, v))),
    found.silent && h('p', { class: 'warn' }, t.mayHaveVersions(whoAll(found.silent))),
    found.outdated && h('p', { class: 'warn' }, t.keepsNoVersions(whoAll(found.outdated))),
    h('p', { class: 'quiet' }, t.restoresBeside))
}

/** @type {(pin: string, name: string, v: Version) => HTMLElement} pin is the name that the members see. */
function makeVersion(pin, name, v) {
  const date = dayAndClock(v.date)
  const content = v.sealed ?? v
  const meta = [v.current && t.currentVersion, size(content.size), who(v.by), t.completeCopies(v.copies.length)]
  const choose = () => showChoice(`${name} · ${date}`, v.what, part => restore(v, { name, ...part }))
  const needsPhrase = !v.what && v.copies.length > 0
  const unlock = () => askToRestore({ pin, at: v.date, dir: pathIn(here.folder, nameFolder(v.date)) })
  return h('li', { class: 'item' },
    h('div', { class: 'text' }, h('p', {}, date), h('p', { class: 'meta' }, meta.filter(Boolean).join(' · ')), makeGaps(v.gaps)),
    needsPhrase && h('div', { class: 'acts' }, button(t.restoreWithPhraseDots, t.onThing(t.restoreWithPhrase, date), unlock)),
    v.what && h('div', { class: 'acts' },
      content.kind === 'dir' && Object.assign(button(t.lookInside, t.onThing(t.lookInside, date), choose), { className: 'plain' }),
      button(t.restoreVersion, t.onThing(t.restoreVersion, date), () => restore(v, { name }))))
}

/**
 * restore saves each version in a folder of its own, so that it replaces neither the original nor another version.
 * @param {Version} v
 * @param {{ name: string, include?: string[] }} part
 * @returns {Promise<void>}
 */
async function restore(v, part) {
  await get({ what: v.what, ...part, dir: pathIn(here.folder, nameFolder(v.date)) })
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
