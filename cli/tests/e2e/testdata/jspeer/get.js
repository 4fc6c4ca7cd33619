// Downloads from available sources, with verification.
import { link, mkdir, open, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { multiaddr } from '@multiformats/multiaddr'
import { askCode, codeProtocol } from './code.js'
import { dataProtocol, getContent } from './data.js'
import { readListing } from './formats.js'
import { askName, metaProtocol } from './meta.js'
import { askOffer, offerProtocol } from './offers.js'
import { talk } from './streams.js'

const listingMax = 64 * 2 ** 20

/**
 * Downloads a file or directory to dir, and returns {name, id, path}. wanted is a name or the content
 * of a link. sources yields the addresses of each source, in the order in which to try them.
 */
export async function get (node, wanted, sources, dir) {
  for await (const addrs of sources) {
    const peer = new Peer(node, addrs)
    try {
      const { id, kind, name = id.slice(3) } = wanted.id ? wanted : choose(await peer.talk(metaProtocol, askName, wanted.name))
      const path = join(dir, name)
      await (kind === 'dir' ? saveDirectory(peer, id, path) : saveFile(peer, id, path))
      return { name, id, path }
    } catch (err) {
      console.error(JSON.stringify({ peer: addrs[0], error: err.message })) // another source may have a correct copy
    }
  }
  throw new Error('nobody gave it')
}

/** Downloads everything that a code refers to, from the first source that has its number. */
export async function getOffer (node, code, sources, dir) {
  for await (const addrs of sources) {
    const peer = new Peer(node, addrs)
    const sender = addrs[0].split('/p2p/').at(-1)
    const { id } = await peer.talk(codeProtocol, askCode, code, node.peerId.toString(), sender)
    const got = []
    for (const item of await peer.talk(offerProtocol, askOffer, { op: 'take', id })) {
      got.push(await get(node, item, [addrs], dir))
    }
    await peer.talk(offerProtocol, askOffer, { op: 'tell', id, state: 'delivered' })
    return got
  }
  throw new Error('nobody has that code')
}

function choose (manifests) {
  const ids = new Set(manifests.map(m => m.id))
  if (ids.size !== 1) throw new Error(ids.size ? 'several contents have this name: get one by its link' : 'no such name')
  return manifests[0]
}

class Peer {
  constructor (node, addrs) { Object.assign(this, { node, addrs: addrs.flatMap(known) }) }

  async talk (protocol, fn, ...args) {
    const stream = await this.node.dialProtocol(this.addrs, protocol, { signal: AbortSignal.timeout(10_000) })
    return talk(stream, fn, ...args)
  }

  /** Downloads content, and retries while the peer is busy. */
  async get (...args) {
    for (let tries = 1; ; tries++) {
      try {
        return await this.talk(dataProtocol, getContent, ...args)
      } catch (err) {
        if (!err.busy || tries === 10) throw err
        await sleep(1000 * Math.min(60, err.busy))
      }
    }
  }
}

function known (addr) {
  try {
    return [multiaddr(addr)]
  } catch {
    return [] // the address type is from a later version
  }
}

async function saveFile (peer, id, path, mode) {
  const partial = path + '.part'
  const file = await open(partial, 'w', mode)
  try {
    await peer.get(id, async (at, bytes) => {
      const { bytesWritten } = await file.write(bytes, 0, bytes.length, at)
      if (bytesWritten < bytes.length) throw new Error('no space left')
    })
    await link(partial, path) // fails if the target exists
  } finally {
    await file.close()
    await rm(partial)
  }
}

async function saveDirectory (peer, id, path) {
  const parts = []
  await peer.get(id, (at, bytes) => parts.push([at, bytes]), listingMax)
  const listing = Buffer.concat(parts.sort(([a], [b]) => a - b).map(([, bytes]) => bytes))
  await mkdir(path)
  for (const e of readListing(listing)) {
    const full = join(path, e.path)
    await mkdir(e.kind === 'dir' ? full : dirname(full), { recursive: true })
    if (e.kind === 'file') await saveFile(peer, e.id, full, e.x ? 0o777 : 0o666)
  }
}
