// Sends files to a computer that has asked for them. The computer downloads them over this page's
// connection, as from any other sender.
import { bytesToHex, randomBytes } from '@noble/hashes/utils.js'
import { dataProtocol, serveData } from './data.js'
import { fail } from './errors.js'
import { isName } from './names.js'
import { ask, offerProtocol, readLine, sendLine, tellOffer } from './offer.js'
import { GROUP, groupCount, groupValue, merge } from './tree.js'

const READ = 4 * 2 ** 20 // bytes of a file that are read at a time
const LIFE = 24 * 3600 // seconds
const FIRST_ITEMS = 20 // in the description of an offer
const OVER = ['delivered', 'declined', 'expired', 'ended']

// The last offer: {id, to, items, contents, state, change(state, savedFiles), over}. `over` is a promise of the
// final state.
let current
const isOver = offer => OVER.includes(offer.state)

/** What connect() must serve while files are given: pass giving.protocols to it. */
export const giving = {
  protocols: {
    [dataProtocol]: async (stream, peer) => {
      await serveData(stream, current?.to === peer && !isOver(current) ? current.contents : new Map())
    },
    [offerProtocol]: async (stream, peer) => {
      await serveOffer(stream, current?.to === peer ? current : undefined)
    }
  }
}

async function serveOffer (stream, offer) {
  const { op, id, state, tally, picked, no_space: noSpace } = await readLine(stream) ?? {}
  const known = offer?.id === id
  if (op === 'follow') return known ? tellStates(stream, offer) : sendLine(stream, { state: 'ended' })
  if (!['take', 'look', 'tell'].includes(op)) return sendLine(stream, { error: 'unknown op' })
  if (!known || isOver(offer)) return sendLine(stream, { error: 'no such offer, or it is over' })
  if (op === 'tell' && noSpace) offer.onNoSpace?.()
  if (op !== 'tell') for (const item of offer.items) await sendLine(stream, { item })
  await sendLine(stream, { end: true })
  if (op !== 'look') offer.change(op === 'take' ? 'accepted' : state, tally?.files ?? picked?.count)
}

// Sends the state of the offer until it is over, or until the receiver stops.
async function tellStates (stream, offer) {
  await sendLine(stream, { state: 'accepted' })
  const stopped = readLine(stream, 0).catch(() => undefined)
  const state = await Promise.race([offer.over, stopped.then(line => line && offer.state)])
  if (state) await sendLine(stream, { state })
}

/** Hashes a File in pieces, so that the page can respond meanwhile. Returns its content ID and outboard. */
export async function hashFile (file, /** @type {CallOptions} */ { signal, onProgress } = {}) {
  const count = groupCount(file.size)
  const outboard = new Uint8Array(32 * count)
  for (let at = 0; at === 0 || at < file.size; at += READ) {
    signal?.throwIfAborted()
    const bytes = await readFile(file, at, at + READ)
    for (let from = 0; from === 0 || from < bytes.length; from += GROUP) {
      const index = (at + from) / GROUP
      outboard.set(groupValue(bytes.subarray(from, from + GROUP), index, count), 32 * index)
    }
    onProgress?.(bytes.length)
  }
  return { id: 'b3:' + bytesToHex(merge(outboard, true)), outboard }
}

async function readFile (file, from, to) {
  try {
    return new Uint8Array(await file.slice(from, to).arrayBuffer())
  } catch (err) {
    throw fail('unreadable', `${file.name} can't be read: ${err.message}`)
  }
}

// Returns a name that every peer accepts. Computers refuse hidden files.
function nameOf (file) {
  const name = file.name.normalize('NFC').replace(/^\.|[/\\\p{Cc}\p{Bidi_Control}\u2028\u2029\p{Co}\p{Cs}]/gu, '_')
  return isName(name) ? name : 'file'
}

/**
 * Offers files or a text to the computer at the other end, and returns how the offer ends: delivered,
 * declined, expired or ended. A text may also come with files, in the options. onPrepare gets the
 * number of bytes that were hashed, which comes first, and onProgress the number of bytes that were sent.
 * onNoSpace is called when the computer stops because its disk is full. It may continue later.
 */
export async function giveFiles (remote, what, /** @type {CallOptions} */ { alias, text = what.text, signal, onPrepare, onProgress, onPart, onNoSpace } = {}) {
  const files = Array.isArray(what) ? what : []
  const items = []
  const contents = new Map()
  let hashed = 0
  let sent = 0
  for (const file of files) {
    const { id, outboard } = await hashFile(file, { signal, onProgress: n => onPrepare?.(hashed += n) })
    items.push({ name: nameOf(file), kind: 'file', size: file.size, id })
    const groups = new Set() // that were sent; the computer may request one again
    contents.set(id, {
      size: file.size,
      outboard,
      async read (from, to) {
        const bytes = await readFile(file, from, to)
        if (!groups.has(from)) onProgress?.(sent += bytes.length)
        groups.add(from)
        return bytes
      }
    })
  }

  let finish
  const over = new Promise(resolve => { finish = resolve })
  const offer = current = {
    id: bytesToHex(randomBytes(8)),
    to: remote.id,
    items,
    contents,
    over,
    onNoSpace,
    state: 'waiting',
    change (state, savedFiles) {
      if (state === 'delivered' && savedFiles < items.length) onPart?.(savedFiles)
      offer.state = state
      if (isOver(offer)) finish(state)
    }
  }
  const head = {
    id: offer.id,
    alias,
    text: text || undefined,
    life_s: LIFE,
    count: items.length,
    size: items.reduce((sum, item) => sum + item.size, 0),
    items: items.slice(0, FIRST_ITEMS).map(({ name, kind, size }) => ({ name, kind, size }))
  }

  const announce = () => sendOffer(remote, head, signal).then(({ state, tally }) => offer.change(state, tally?.files))
  const again = () => announce().catch(() => {}) // the computer may have forgotten the offer meanwhile
  const abort = () => {
    offer.change('ended')
    tellOffer(remote, offer.id, 'ended').catch(() => {})
  }
  signal?.addEventListener('abort', abort)
  try {
    await announce()
    remote.addEventListener('back', again)
    const state = await over
    signal?.throwIfAborted()
    return state
  } finally {
    if (!isOver(offer)) offer.change('ended')
    remote.removeEventListener('back', again)
    signal?.removeEventListener('abort', abort)
  }
}

const sendOffer = (remote, offer, signal) => ask(remote, { op: 'offer', offer }, signal, async stream => {
  const { state, tally, error } = await readLine(stream) ?? {}
  if (error || !state) throw fail('not-accepted', `the computer does not accept the files: ${error}`)
  return { state, tally }
})
