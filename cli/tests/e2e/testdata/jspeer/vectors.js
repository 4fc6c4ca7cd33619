// node vectors.js DIR checks this peer with the examples in the documentation of the
// protocols.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { Exchange } from './code.js'
import { getContent, readAnswer, readRequest } from './data.js'
import * as f from './formats.js'
import { readLink } from './links.js'
import { answer, question } from './meta.js'
import * as offers from './offers.js'
import { echo, readPresence } from './presence.js'
import { Reader } from './streams.js'
import * as tree from './tree.js'

const examples = name => JSON.parse(readFileSync(join(process.argv[2], name + '.json')))
let passed = 0
let failed = 0

async function same (what, got, want) {
  try {
    [got, want] = [await got(), want].map(v => JSON.stringify(v))
  } catch (err) {
    got = err.stack
  }
  if (got === want) passed++
  else failed++, console.log(`${what}: got ${got}, want ${want}`)
}

const refused = (what, read) => same(what, async () => {
  try {
    return ['taken', await read()]
  } catch {
    return 'refused'
  }
}, 'refused')

const text = (string, shape) => f.readJSON(Buffer.from(string), shape)

const strict = examples('strict-json')
const known = { v: f.optional(f.integer()), name: f.optional(f.text()), list: [{ v: f.optional(f.integer()) }] }
for (const good of strict.good) await same(good, () => typeof text(good, known), 'object')
for (const bad of strict.bad) {
  await refused(bad.why, () => f.readJSON(bad.hex ? Buffer.from(bad.hex, 'hex') : Buffer.from(bad.text ?? ''), known))
}

const { contents, segments } = examples('hash-tree')
const hex = values => values.map(v => v.toString('hex'))
for (const { size, id, outboard } of contents) {
  const content = Uint8Array.from({ length: size }, (_, i) => i % 251)
  const group = i => tree.groupValue(content.subarray(i * tree.GROUP, (i + 1) * tree.GROUP), i, outboard.length)
  await same(`outboard of ${size} bytes`, () => hex(outboard.map((_, i) => group(i))), outboard)
  await same(`ID of ${size} bytes`, () => 'b3:' + hex([tree.merge(outboard.map(v => Buffer.from(v, 'hex')))]), id)
}
await same('segments', () => 'b3:' + hex([tree.merge(segments.segments.map(v => Buffer.from(v, 'hex')))]), segments.id)

const names = examples('names')
for (const { name, lookup, key } of names.names) {
  await same(name, () => [f.isName(name.normalize('NFC')), f.lookupForm(name), f.nameKey(name)], [true, lookup, key])
}
for (const { name, why } of names.bad) await same(why, () => f.isName(name), false)

const digest = name => f.nameKey(name).slice(4)
const values = examples('dht-values')
await same('key of a value', () => `/p2pshare/${values.sender}/${digest(values.name)}`, values.key)
for (const { publisher, name, key } of examples('publishers').keys) {
  const hash = () => f.sha256('p2pshare/publisher/1\0', Buffer.from(digest(name), 'hex'), f.peerBytes(publisher))
  await same(`key of a publisher's ${name}`, () => '1220' + hash().toString('hex'), key)
}

const envelopes = examples('envelope')
const open = e => f.open(e.kind, text(e.envelope, f.envelope))
const { seal } = f.identity(Buffer.from(envelopes.seed, 'hex'))
for (const good of envelopes.good) await same(good.kind, () => open(good).toString(), good.content)
for (const bad of envelopes.bad) await refused(bad.why, () => f.readJSON(open(bad), {}))
const [{ kind, content, envelope }] = envelopes.good
await same('signing', () => seal(kind, JSON.parse(content)), JSON.parse(envelope))

const manifests = examples('manifests')
const manifest = e => f.readManifest(text(e.envelope, f.envelope), Date.parse(manifests.now))
for (const good of manifests.good) await same(good.content, () => manifest(good).name, 'talk.mp4')
for (const other of manifests.skipped) await same(other.why, () => manifest(other), undefined)
for (const bad of manifests.bad) await refused(bad.why, () => manifest(bad))

const { listing, bad: listings } = examples('listing')
await same('listing', () => f.writeListing(f.readListing(Buffer.from(listing)).reverse()).toString(), listing)
for (const bad of listings) await refused(bad.why, () => f.readListing(Buffer.from(bad.listing)))

const links = examples('links')
for (const { link, ...says } of links.good) await same(link, () => ({ ...says, ...readLink(link) }), says)
for (const bad of links.bad) await refused(bad.why, () => readLink(bad.link))

const frames = examples('data')
const from = hex => new Reader(Readable.from([Buffer.from(hex, 'hex')]))
for (const good of frames.requests) await same(good.what, async () => (await readRequest(from(good.hex))).type, parseInt(good.hex.slice(1, 2), 16))
for (const good of frames.answers) await same(good.what, async () => (await readAnswer(from(good.hex))).type, parseInt(good.hex.slice(0, 2), 16))
for (const bad of frames.bad_requests) await refused(bad.what, () => readRequest(from(bad.hex)))
for (const bad of frames.bad_answers) await refused(bad.what, () => readAnswer(from(bad.hex)))

// The first three responses and chunk group 0 form the complete content. A changed bit in
// any of them must be detected.
const group0 = Buffer.from(Uint8Array.from({ length: tree.GROUP }, (_, i) => i % 251)).toString('hex')
const whole = [...frames.answers.slice(0, 3).map(a => a.hex), '8300000004000400080000000000000000' + group0]
const get = async answers => {
  let got = 0
  await getContent({ send () {} }, from(answers.join('')), 'b3:' + frames.requests[0].hex.slice(18), (at, bytes) => { got += bytes.length })
  return got
}
await same('getting', () => get(whole), 262149)
const flip = hex => hex.slice(0, -1) + (parseInt(hex.slice(-1), 16) ^ 1).toString(16)
for (const i of whole.keys()) await refused(`a changed answer ${i}`, () => get(whole.with(i, flip(whole[i]))))

const meta = examples('meta')
for (const [asked, ...answers] of meta.talks) {
  await same(asked, () => typeof text(asked, question).op, 'string')
  await same(asked, () => text(answers.pop(), answer).end, true)
  for (const line of answers) await same(line, () => text(line, answer).end, undefined)
}
for (const bad of meta.bad_requests) await refused(bad.why, () => text(bad.text, question))
for (const bad of meta.bad_answers) await refused(bad.why, () => text(bad.text, answer))

const presence = examples('presence')
for (const e of presence.echo) await same(e.nonce, () => echo(e.nonce, e.asker), e.echo)
for (const { content, datagram } of presence.good) await same(content, () => readPresence(Buffer.from(datagram)).type, JSON.parse(content).type)
for (const bad of presence.bad) await refused(bad.why, () => readPresence(Buffer.from(bad.datagram)))

const code = examples('code')
const sid = Buffer.from(code.sid, 'hex')
const sides = [code.receiver, code.sender].map(({ secret }) =>
  new Exchange(code.code, code.receiver.id, code.sender.id, sid, Buffer.from(secret, 'hex')))
const [ya, yb] = sides.map(side => side.share)
const said = key => code.lines.map(([, line]) => JSON.parse(line)[key]).filter(Boolean)
await same('shares', () => [ya, yb].map(y => y.toString('base64')), said('share'))
await same('ISK', () => [sides[0].key(yb, ya, yb), sides[1].key(ya, ya, yb)].map(k => k.toString('hex')), [code.ISK, code.ISK])
await same('confirmations', () => sides[0].confirmations(yb, ya, yb).map(c => c.toString('base64')), said('confirm'))
for (const { share, why } of code.bad_shares) await refused(why, () => sides[0].key(Buffer.from(share, 'hex'), ya, yb))

const { talks, bad: badOffers } = examples('offers')
for (const [asked, ...answers] of talks) {
  await same(asked, () => typeof text(asked, { ...offers.question, offer: offers.offer }).op, 'string')
  for (const line of answers) await same(line, () => typeof text(line, offers.answer), 'object')
}
for (const name of ['no ID', 'an ID with capitals', 'a size below 0', 'a name with a slash', 'an alias of 65 bytes']) {
  const bad = badOffers.find(({ why }) => why === name)
  await refused(name, () => text(bad.offer, offers.offer))
}

console.log(`${passed} passed, ${failed} failed`)
process.exitCode = failed ? 1 : 0
