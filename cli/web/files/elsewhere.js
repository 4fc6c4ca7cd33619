// Lets the user choose another folder for a download that can't be saved where it is.

import { post } from './api.js'
import { browseElsewhere } from './browse.js'
import { button } from './dom.js'
import { t } from './lang.js'

/** @typedef {{movable?: boolean, obstacle?: {kind?: string}}} Download */

const folderErrors = ['no_space', 'too_large_for_disk', 'read_only', 'disk_fails', 'not_mounted', 'no_permission', 'no_such_path']

/** @type {(kind?: string) => boolean} needsOtherFolder takes the kind of an error. */
export const needsOtherFolder = (kind = '') => folderErrors.includes(kind)

/**
 * makeMover returns the button for an accepted offer whose download waits because of its folder.
 * @param {() => string} offer returns its ID
 * @param {() => string} name
 * @returns {{element: HTMLElement, update: (download?: Download) => void}}
 */
export function makeMover(offer, name) {
  const element = button(t.saveElsewhere, '', async () => {
    const id = offer()
    const dir = await browseElsewhere(name())
    if (dir) await post('inbox/accept', { id, dir })
  })

  return {
    element,
    update(download) {
      element.hidden = !download?.movable || !needsOtherFolder(download.obstacle?.kind)
      element.setAttribute('aria-label', t.onThing(t.saveElsewhere, name()))
    },
  }
}
