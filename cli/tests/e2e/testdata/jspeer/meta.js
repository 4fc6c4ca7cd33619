// Both sides of /p2pshare/meta/1, which searches for shares.
import { envelope, flag, isSize, nameKey, optional, readJSON, readManifest, scope, text } from './formats.js'

export const metaProtocol = '/p2pshare/meta/1'
const lineMax = 96 * 1024
export const question = { op: optional(text()), key: optional(text()), id: optional(text()) }
export const answer = { manifest: envelope, scope, end: optional(flag), error: optional(text()), size: optional(isSize) }

const write = (stream, value) => stream.send(Buffer.from(JSON.stringify(value) + '\n'))

/** Responds to requests about shares, an array of {manifest, envelope}. */
export async function serveMeta (stream, reader, shares) {
  for (let line; (line = await reader.line(lineMax));) {
    for (const value of answers(line, shares)) write(stream, value)
  }
}

function answers (line, shares) {
  let q
  try {
    q = readJSON(line, question)
  } catch {
    return [{ end: true, error: 'malformed request' }]
  }
  const wanted = new Map([
    ['name', m => nameKey(m.name) === q.key],
    ['id', m => m.id === q.id],
    ['list', () => true]
  ]).get(q.op)
  if (!wanted) return [{ end: true, error: 'unknown op' }]
  const found = shares.filter(s => wanted(s.manifest)).slice(0, 64)
  return [...found.map(s => ({ manifest: s.envelope, scope: {} })), { end: true, total: found.length }]
}

/** Asks a peer for a name. Returns the valid manifests, the newest one of each publisher. */
export async function askName (stream, reader, name) {
  const key = nameKey(name)
  const found = new Map()
  write(stream, { op: 'name', key })
  for (;;) {
    const line = await reader.line(lineMax)
    if (!line) throw new Error('the stream ended before the answer')
    const { manifest, end, error } = readJSON(line, answer)
    if (error) throw new Error(error)
    if (end) return [...found.values()]
    const m = manifest && readManifest(manifest) // undefined if the line is from a later version
    if (!m) continue
    if (nameKey(m.name) !== key) throw new Error(`the manifest of another name, ${JSON.stringify(m.name)}`)
    if (!(found.get(m.publisher)?.seq > m.seq)) found.set(m.publisher, m)
  }
}
