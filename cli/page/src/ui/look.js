// Shows the offered files before they are downloaded: one photo as a picture, and several files in the folder view.

import { download } from '../files/data.js'
import { requestThumbnail } from '../files/thumbnail.js'
import { folderView, listerOf } from '../../../web/files/folderview.js'
import { isPicture, loadImage } from '../../../web/files/folderview-icon.js'
import { folderWords, size } from './lang.js'

/** @import { Entry } from '../../../web/files/folderview.js' */

const viewedMax = 50e6 // bytes of a picture or video that the viewer loads into memory

/**
 * Shows items, which come from expand, in an element. It returns true if they have a button for the download.
 * @param {HTMLElement} element
 * @param {any} remote
 * @param {Entry[]} items
 * @param {object} page
 * @param {(picked?: Entry[]) => void} page.pick downloads some items, or everything
 * @param {(work: () => Promise<Blob>) => Promise<Blob>} page.connected keeps up the connection during work
 */
export function showItems (element, remote, items, { pick, connected }) {
  // The device that stores an encrypted file can't see the picture, and must not learn its ID.
  const thumbnail = file => file.from ? undefined : connected(() => requestThumbnail(remote, file.id))
  const only = items.length === 1 ? items[0] : undefined
  if (only && !only.files?.length) {
    if (isPicture(only.name)) loadImage(() => thumbnail(only)).then(image => image && element.append(Object.assign(image, { className: 'photo' })))
    return false
  }
  element.append(folderView({
    name: only?.name ?? folderWords.files,
    words: folderWords,
    size,
    list: folder => folder ? childrenOf(folder, (folder.within ?? '') + folder.name + '/') : only ? childrenOf(only) : items,
    thumbnail,
    picture: (file, signal) => file.size > viewedMax ? undefined : connected(() => downloadPicture(remote, file, signal)),
    save: file => () => pick([file]),
    download: (entries, all) => pick(all ? undefined : entries)
  }))
  return true
}

/** @type {(folder: Entry, within?: string) => Entry[]} Returns what is directly in a folder, as items that can be saved under the path within. */
function childrenOf ({ files }, within) {
  const below = prefix => files.filter(file => file.path.startsWith(prefix)).map(file => ({ ...file, path: file.path.slice(prefix.length) }))
  return listerOf(files)().map(child => child.kind === 'dir' ? { ...child, within, get files () { return below(child.name + '/') } } : { ...child, within })
}

/** @type {(remote: any, file: Entry, signal: AbortSignal) => Promise<Blob>} */
async function downloadPicture (remote, file, signal) {
  const all = new Uint8Array(file.size)
  await download(remote, file, { write: (at, bytes) => all.set(bytes, at) }, { signal })
  return new Blob([all], { type: isPicture(file.name) ? 'image/jpeg' : 'video/mp4' }) // browsers detect the real format, but never one with scripts
}
