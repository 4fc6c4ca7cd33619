// A small peer for p2pshare, written only from the documentation in
// cli/manual/protocols*.md.
//
//   node peer.js get [--peer MULTIADDR | --entry MULTIADDR] [--dir DIR] NAME|LINK|CODE…
//   node peer.js serve [--entry MULTIADDR] [--code CODE] FILE|DIRECTORY…
//
// It searches on the local network by multicast, or asks the peer in --peer, or uses the
// DHT of the peer in --entry. Begin reading with get.js or serve.js. Each other file
// implements one section of the documentation.
import { randomBytes } from 'node:crypto'
import { parseArgs } from 'node:util'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { identify } from '@libp2p/identify'
import { tcp } from '@libp2p/tcp'
import { tls } from '@libp2p/tls'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { codeKey, codeProtocol, isCode, serveCode } from './code.js'
import { dataProtocol, serveData } from './data.js'
import { dhtServices, provide, providers } from './dht.js'
import { identity, nameKey } from './formats.js'
import { get, getOffer } from './get.js'
import { readLink, writeLink } from './links.js'
import { metaProtocol, serveMeta } from './meta.js'
import { offerProtocol, serveOffer } from './offers.js'
import { Presence } from './presence.js'
import { Shares } from './serve.js'
import { talk } from './streams.js'

const seed = randomBytes(32)
const self = identity(seed)
const say = event => console.log(JSON.stringify(event))

// Returns the key of a content, name or code. Presence messages identify it by 8 bytes of
// its hash.
const keyOf = ({ id, name, code }) => code ? codeKey(code) : id ? '1e20' + id.slice(3) : nameKey(name)
const prefixOf = key => key.slice(4, 20)

async function main ([command, ...args], options) {
  const commands = { __proto__: null, get: getAll, serve }
  if (!commands[command]) throw new Error('usage: node peer.js get|serve …')
  const server = command === 'serve'
  const node = await createLibp2p({
    privateKey: await generateKeyPairFromSeed('Ed25519', seed),
    addresses: { listen: server ? ['/ip4/0.0.0.0/tcp/0'] : [] },
    transports: [tcp()],
    connectionEncrypters: [tls()],
    streamMuxers: [yamux()],
    // By default, a peer refuses more than 5 connections per second from one host. The tests
    // run all peers on one host.
    connectionManager: { inboundConnectionThreshold: Infinity },
    services: { identify: identify(), ...options.entry && dhtServices({ server }) }
  })
  try {
    if (options.entry) await node.dial(multiaddr(options.entry))
    await commands[command](node, args, options)
  } finally {
    await node.stop()
  }
}

async function getAll (node, wanted, { peer, entry, dir }) {
  const presence = new Presence(self)
  await presence.open()
  async function * sources (what) {
    if (peer) return yield [peer]
    const full = ({ id, addrs }) => addrs.map(a => `${a}/p2p/${id}`)
    for (const p of what.peers ?? []) yield full(p)
    const key = keyOf(what)
    for await (const p of entry ? providers(node, key) : presence.whoHas(prefixOf(key))) yield full(p)
  }
  try {
    for (const text of wanted) {
      if (isCode(text)) {
        for (const got of await getOffer(node, text, sources({ code: text }), dir)) say({ event: 'done', ...got })
        continue
      }
      const what = text.startsWith('p2pshare:') ? readLink(text) : { name: text }
      say({ event: 'done', ...await get(node, what, sources(what), dir) })
    }
  } finally {
    presence.close()
  }
}

async function serve (node, paths, { entry, code }) {
  const shares = new Shares(self)
  for (const path of paths) await shares.add(path)
  const answer = (protocol, fn, what) => node.handle(protocol, (stream, connection) =>
    talk(stream, fn, what, connection.remotePeer.toString()).catch(() => {}))
  await answer(metaProtocol, serveMeta, shares.list)
  await answer(dataProtocol, serveData, shares.contents)

  const manifests = shares.list.map(share => share.manifest)
  const keys = manifests.flatMap(({ id, name }) => [keyOf({ id }), keyOf({ name })])
  if (code) {
    const items = manifests.map(({ name, kind, size, id }) => ({ name, kind, size, id }))
    const size = items.reduce((sum, item) => sum + item.size, 0)
    const offer = { id: randomBytes(8).toString('hex'), life_s: 3600, count: items.length, size, items: items.map(({ id, ...told }) => told) }
    await answer(codeProtocol, serveCode, { code, sender: self.id, offer, wrong: 0 })
    await answer(offerProtocol, serveOffer, { id: offer.id, items, ended: state => say({ event: state }) })
    keys.push(keyOf({ code }))
  }
  const addrs = node.getMultiaddrs().map(String)
  const presence = new Presence(self, [`/ip4/0.0.0.0/tcp/${addrs[0].split('/')[4]}`])
  await presence.open()
  const leave = await presence.announce(prefix => keys.some(key => prefixOf(key) === prefix))
  if (entry) await Promise.all(keys.map(key => provide(node, key)))
  say({ event: 'ready', peer_id: self.id, addrs, links: manifests.map(m => writeLink(m, self.id, addrs)) })

  await new Promise(resolve => process.once('SIGTERM', resolve).once('SIGINT', resolve))
  await leave()
  presence.close()
}

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    peer: { type: 'string' },
    entry: { type: 'string' },
    code: { type: 'string' },
    dir: { type: 'string', default: '.' }
  }
})
await main(positionals, values).catch(err => {
  console.error(err.message)
  process.exitCode = 1
})
