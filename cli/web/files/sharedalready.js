// Asks the peer which of the dropped things it shares already.

import { post, postBytes } from './api.js'

/** @typedef {{ name: string, size: number, folder?: boolean, files: { path: string, file: File }[] }} Thing */

/**
 * findShared returns the things that the peer shares with the same name and the same bytes.
 * @param {Thing[]} things
 * @param {AbortSignal} signal
 * @returns {Promise<Thing[]>}
 */
export async function findShared(things, signal) {
  const { indexes = [] } = await post('uploads/alike', { things: things.map(({ name, size }) => ({ name, size })) }, undefined, signal)

  const shared = []
  for (const i of indexes) {
    if (await isShared(things[i], signal)) shared.push(things[i])
  }
  signal.throwIfAborted()
  return shared
}

/** @type {(thing: Thing, signal: AbortSignal) => Promise<boolean>} */
async function isShared({ name, folder, files }, signal) {
  const listed = files.map(({ path, file }) => ({ path: folder ? path.slice(name.length + 1) : '', size: file.size }))
  const body = new Blob([JSON.stringify({ name, files: listed }), ...files.map(({ file }) => file)])
  const answer = await postBytes('uploads/compare', body, signal).catch(() => ({})) // the copy reports a file that can't be read
  return !!answer.shared_as
}
