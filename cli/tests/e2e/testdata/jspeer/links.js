// Links, which contain everything that a download needs.
import { multiaddr } from '@multiformats/multiaddr'
import { base58btc } from 'multiformats/bases/base58'
import { isID, isName, peerBytes, peerOf, sha256 } from './formats.js'

const scheme = 'p2pshare:'
const checksum = bytes => sha256(bytes).subarray(0, 2)

/** Creates a link to a share of a peer with IPv4 and TCP addresses. */
export function writeLink ({ id, kind, name }, peer, addrs) {
  addrs = addrs.slice(0, 16)
  const plain = /^[A-Za-z0-9._-]+$/.test(name)
  const parts = [Buffer.of(0xc0 + (kind === 'dir' ? 1 : 0) + (plain ? 0 : 2)), Buffer.from(id.slice(3), 'hex')]
  if (!plain) parts.push(varint(Buffer.byteLength(name)), Buffer.from(name))
  parts.push(Buffer.of(addrs.length), peerBytes(peer).slice(-32))
  for (const addr of addrs) {
    const [, , ip, , port] = addr.split('/')
    parts.push(Buffer.of(1, ...ip.split('.'), port >> 8, port & 255))
  }
  const bytes = Buffer.concat(parts)
  return scheme + (plain ? name + '/' : '') + Buffer.concat([bytes, checksum(bytes)]).toString('base64url')
}

const varint = n => Buffer.from(n < 128 ? [n] : [n & 127 | 128, n >> 7])

/** Parses a link to {id, kind, name, peers: [{id, addrs}]}. name and peers may be missing. */
export function readLink (link) {
  link = link.replace(/^https?:[^#]*#/, scheme) // a page link
  if (!link.startsWith(scheme) || link.length > 4096) throw new Error('not a link')
  const rest = link.slice(scheme.length)
  if (rest.startsWith('b3:')) return readEarlier(rest)
  const [code, plain] = rest.split('/').reverse()
  const bytes = Buffer.from(code, 'base64url')
  const data = bytes.subarray(0, -2)
  if (bytes.toString('base64url') !== code || !checksum(data).equals(bytes.subarray(-2))) throw new Error('a link with a piece that is missing or changed')
  return readCode(data, plain)
}

function readCode (data, name) {
  let at = 0
  const take = n => {
    at += n
    if (at > data.length) throw new Error('a link that ends too early')
    return data.subarray(at - n, at)
  }
  const byte = () => take(1)[0]
  const length = () => {
    const low = byte()
    return low < 128 ? low : (low & 127) + byte() * 128
  }
  const port = () => take(2).readUInt16BE()
  const ip = { 0: () => `/ip4/${take(4).join('.')}`, 4: () => multiaddr(Buffer.concat([Buffer.of(41), take(16)])).toString() }

  const readPeer = () => {
    const first = byte()
    const id = first < 128 ? peerOf(take(32)) : base58btc.baseEncode(take(byte()))
    const addrs = []
    for (let entries = first & 127; entries > 0; entries--) {
      const type = byte()
      if (type === 8) {
        addrs.push(multiaddr(take(length())).toString())
      } else if (type === 16) {
        const relay = readPeer()
        addrs.push(...relay.addrs.map(addr => `${addr}/p2p/${relay.id}/p2p-circuit`))
      } else if (type < 8 && type & 3) {
        const [host, p] = [ip[type & 4](), port()]
        if (type & 1) addrs.push(`${host}/tcp/${p}`)
        if (type & 2) addrs.push(`${host}/udp/${p}/quic-v1`)
      } else {
        throw new Error('a link with an unknown kind of address')
      }
    }
    return { id, addrs }
  }

  const first = byte()
  if (first >> 2 !== 0xc0 >> 2) throw new Error('a link of a later version')
  const id = 'b3:' + take(32).toString('hex')
  if (first & 2) name = take(length()).toString()
  const peers = []
  while (at < data.length) peers.push(readPeer())
  return check({ id, name, kind: first & 1 ? 'dir' : 'file', peers: peers.length ? peers : undefined })
}

function readEarlier (rest) {
  const [id, query] = rest.split('?')
  const fields = new URLSearchParams(query)
  const peers = fields.getAll('peer').map(full => full.split('/p2p/')).map(([addr, id]) => ({ id, addrs: [addr] }))
  return check({ id, name: fields.get('name') ?? undefined, kind: fields.get('kind') ?? undefined, peers })
}

function check (link) {
  if (!isID(link.id) || link.name !== undefined && !isName(link.name)) throw new Error('a link with a wrong ID or name')
  return link
}
