// Both sides of /p2pshare/offer/1, which transfers the list of files in an offer.
import { flag, integer, isID, isName, isSize, oneOf, optional, readJSON, text } from './formats.js'

export const offerProtocol = '/p2pshare/offer/1'
const lineMax = 96 * 1024
const item = { name: isName, kind: oneOf('file', 'dir'), size: isSize, id: optional(isID), attrs: optional(isID) }

/** The description of an offer that a receiver gets before accepting it. */
export const offer = {
  id: v => /^[0-9a-z]{1,64}$/.test(v),
  alias: optional(text(64)),
  text: optional(text(16 * 1024)),
  count: integer(0, 10_000),
  size: isSize,
  items: [item]
}
export const question = { op: text(), id: optional(text()), state: optional(text()) }
export const answer = { item, state: optional(text()), end: optional(flag), error: optional(text()) }

const write = (stream, value) => stream.send(Buffer.from(JSON.stringify(value) + '\n'))

/** Sends a request about an offer, and returns the files in the response. */
export async function askOffer (stream, reader, asked) {
  write(stream, asked)
  const items = []
  for (;;) {
    const line = await reader.line(lineMax)
    if (!line) throw new Error('the stream ended before the answer')
    const { item, end, error } = readJSON(line, answer)
    if (error) throw new Error(error)
    if (end) return items
    if (item) items.push(item)
  }
}

/** Responds to a request about an offer. ended is called with the final state of the offer. */
export async function serveOffer (stream, reader, { id, items, ended }) {
  const asked = readJSON(await reader.line(lineMax), question)
  if (asked.id !== id) return write(stream, { error: 'there is no such offer' })
  if (asked.op === 'take') for (const item of items) write(stream, { item })
  write(stream, { end: true })
  if (asked.op === 'tell') ended(asked.state)
}
