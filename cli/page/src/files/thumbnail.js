// The asking side of /p2pshare/thumbnail/1.
import { hexToBytes } from '@noble/hashes/utils.js'
import { within } from './errors.js'

const FOLLOWS = 0 // the first byte of an answer with a thumbnail
const SIZE_MAX = 64 * 1024
const ANSWER_MAX = 30_000 // milliseconds

/** @type {(remote: any, id: string) => Promise<Blob | undefined>} Returns the thumbnail of a content, if the peer has one. */
export async function requestThumbnail (remote, id) {
  const stream = await remote.open('/p2pshare/thumbnail/1')
  try {
    await stream.send(hexToBytes(id.slice(-64)))
    return await within(ANSWER_MAX, readAnswer(stream))
  } finally {
    stream.close()
  }
}

/** @type {(stream: any) => Promise<Blob | undefined>} */
async function readAnswer (stream) {
  if ((await stream.take(1))[0] !== FOLLOWS) return undefined
  const parts = []
  for (let size = 0, part; (part = await stream.read());) {
    if ((size += part.length) > SIZE_MAX) return undefined
    parts.push(part)
  }
  return new Blob(parts, { type: 'image/jpeg' })
}
