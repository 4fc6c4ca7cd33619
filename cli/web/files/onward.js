// The switch with which the user decides whether others can download a received file from here. It changes only that file.
// Files that were only for this device have none.

import { post, remove } from './api.js'
import { act, h } from './dom.js'
import { t } from './lang.js'
import * as library from './library.js'

/** @typedef {{id: string, state: string, what?: string, content?: string, path?: string, row?: string}} Download */

/** @type {Download[]} */
let complete = []

/** @param {Download[]} downloads */
export function setDownloads(downloads) { complete = downloads.filter(one => one.state === 'done' && one.content) }

/** @type {(row: {id: string, action: string, batch?: object}) => Download | undefined} The switch is for a single download. */
export const findOnward = row => complete.find(one => row.action === 'download' && !row.batch && one.row === row.id)

/** @type {(one: Download) => {element: HTMLElement, update: () => void}} */
export function makeOnward(one) {
  const box = h('input', { type: 'checkbox', onchange: act(async () => {
    const on = box.checked
    try { // downloading it again keeps the restrictions of its publisher, and sharing its path would not
      await (on ? post('transfers', { what: one.what || one.content, pick: one.content, target: one.path, serve: true }) : remove('shares', { what: one.path }))
    } catch (error) {
      box.checked = !on
      throw error
    }
    await library.load() // a list from before the change must not arrive later, and turn the switch back
  }) })
  const element = h('label', { class: 'check meta', hidden: true }, box, t.othersCanDownload)
  let shared
  return {
    element,
    update() {
      const share = library.at(one.path)
      if (share) element.hidden = !!share.kept // it stays when the user switches it off
      if (shared !== !!share) box.checked = shared = !!share
    },
  }
}
