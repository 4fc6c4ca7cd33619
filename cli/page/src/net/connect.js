// The page's connection to one peer: the best of all ways to it, and a new one when it is lost.
import { ed25519 } from '@noble/curves/ed25519.js'
import { failure, hex, idOf } from './bytes.js'
import { dialThrough } from './circuit.js'
import { propose } from './multistream.js'
import { Preparation, answerPunch, punchProtocol, startPunch } from './punch.js'
import { server } from './serve.js'
import { orAbort, sleep, within } from './wait.js'
import { dial } from './webrtc.js'

const openMax = 30_000 // milliseconds until the peer has accepted a stream; a slow relay may have much to send before
const redialMin = 500, redialMax = 10_000 // milliseconds between two attempts after a lost connection
const quietMax = 5000 // milliseconds without anything from the peer, before the page asks whether it is still there
const probeMax = { direct: 8000, relay: 30_000 } // milliseconds until it must have answered
const headStart = 500 // milliseconds until relays are asked, if there are direct addresses
const directMax = 5000 // milliseconds until files go through the relay if there is no direct connection
const improveMin = 10_000, improveMax = 120_000 // milliseconds between two attempts to get around the relay

const bulkProtocol = '/p2pshare/data/1'
const pingProtocol = '/ipfs/ping/1.0.0'

/** Returns the identity for the 32 secret bytes of an Ed25519 key. */
export function identityOf (secret) {
  const key = ed25519.getPublicKey(secret)
  return { secret, key, id: idOf(key) }
}

/** Returns a new identity. Store its secret to be the same peer again after a reload. */
export const newIdentity = () => identityOf(ed25519.utils.randomSecretKey())

/**
 * Connects to the first of the peers that answers, by all ways at once. Peers are those of parseLink. protocols maps
 * the name of each protocol that the page serves to async (stream, remoteID) => {}. Aborting the signal closes the
 * connection, also later.
 *
 * Errors have the code no-answer if no peer can be reached, and wrong-peer if another one answered.
 */
export async function connect (peers, { identity, signal = undefined, protocols = {} }) {
  const remote = new Remote(peers, identity, protocols, signal)
  await remote.ready
  return remote
}

/**
 * Remote is a peer to which the page keeps a connection. Events: route when a better way was found, lost when the
 * connection has ended, and back when there is a new one.
 */
class Remote extends EventTarget {
  #peers
  #identity
  #protocols
  #connection
  #waiting = new Set() // functions to call when there is another connection
  #end = new AbortController()
  #idle = false

  constructor (peers, identity, protocols, signal) {
    super()
    this.#peers = peers
    this.#identity = identity
    this.#protocols = protocols
    const abort = () => this.close(signal.reason)
    signal?.addEventListener('abort', abort, { once: true, signal: this.#end.signal })
    if (signal?.aborted) abort()
    this.ready = this.#dial().catch(error => {
      this.close()
      throw error
    })
  }

  /** The peer's ID, which it has proved. */
  get id () { return this.#peers[0].id }

  /** How the peer is connected: direct, relay, or undefined while there is no connection. */
  get route () { return this.#connection?.route }

  /** While the page needs no connection, a lost one is not replaced. */
  set idle (idle) {
    this.#idle = idle
    this.#wake()
  }

  /** Dials all peers by all ways. Resolves when the first connection stands. */
  async #dial () {
    const signal = this.#end.signal
    signal.throwIfAborted()
    const attempts = this.#peers.flatMap(peer => {
      const direct = this.#dialsDirect(peer)
      const first = sleep(headStart, Promise.any(direct)) // most relays never hear of the page
      return [...direct, ...peer.relays.flatMap(relay => groups(relay.direct).map(async addresses => {
        await first
        if (this.route !== 'direct') await this.#dialThrough(peer, relay, addresses)
      }))]
    })
    if (attempts.length === 0) throw failure('no-answer', 'the link has no address for a browser')
    try {
      await Promise.any(attempts)
    } catch ({ errors }) {
      signal.throwIfAborted()
      throw errors.find(error => error.code === 'wrong-peer') ?? errors[0]
    }
  }

  /** Returns the options for a connection to the peer, which may use the given protocols of the page. */
  #options (peer, protocols) {
    const serve = server(this.#identity, protocols)
    return { identity: this.#identity, signal: this.#end.signal, accept: stream => serve(stream, peer.id) }
  }

  #dialsDirect (peer) {
    return groups(peer.direct).map(async addresses => this.#use(peer, await dial(peer, addresses, this.#options(peer, this.#protocols))))
  }

  async #dialThrough (peer, relay, addresses) {
    let early = new Preparation(addresses) // for the hole punch that the peer starts at once
    const punch = async (by, via) => {
      const prepared = early ?? new Preparation(addresses)
      early = undefined
      const certhash = peer.direct[0]?.certhash
      this.#use(peer, await by(via, peer, { ...this.#options(peer, this.#protocols), prepared, certhash }))
    }
    let carrier
    try {
      // A relay carries files only for peers that support a protocol of p2pshare.
      carrier = await dial(relay, addresses, this.#options(relay, this.#protocols))
      const protocols = { ...this.#protocols, [punchProtocol]: stream => punch(answerPunch, stream) }
      const connection = await dialThrough(carrier, peer, this.#options(peer, protocols))
      connection.closed.then(() => {
        carrier.close()
        early?.close()
      })
      this.#use(peer, connection)
      this.#improve(connection, () => [punch(startPunch, connection), ...this.#dialsDirect(peer)])
    } catch (error) {
      carrier?.close()
      early?.close()
      throw error
    }
  }

  /** Tries again from time to time to get around the relay. */
  async #improve (connection, attempts) {
    for (let pause = improveMin; ; pause = Math.min(2 * pause, improveMax)) {
      await sleep(pause, connection.closed)
      if (this.#connection !== connection) return
      await Promise.allSettled(attempts())
    }
  }

  /** Uses a new connection if it is better than the present one. */
  #use (peer, connection) {
    const old = this.#connection
    if (this.#end.signal.aborted || !this.#peers.includes(peer) || old?.route === 'direct' || (old && connection.route === 'relay')) {
      return connection.close()
    }
    this.#connection = connection
    this.#peers = [peer]
    connection.closed.then(() => this.#lost(connection))
    this.#watch(connection)
    if (connection.route === 'relay') {
      sleep(directMax, connection.closed).then(() => {
        connection.waited = true
        this.#wake()
      })
    }
    this.#wake()
    if (!old) return
    old.retire() // its streams may end in peace
    this.dispatchEvent(new Event('route'))
  }

  #wake () {
    for (const wake of this.#waiting) wake()
    this.#waiting.clear()
  }

  /** Closes a connection when the peer is silent and does not answer. A browser notices this late or never. */
  async #watch (connection) {
    let ended = false
    connection.closed.then(() => { ended = true })
    while (!ended) {
      connection.heard = false
      await sleep(quietMax, connection.closed)
      if (connection.heard || ended) continue
      await open(connection, pingProtocol, probeMax[connection.route]).then(stream => stream.close(), error => {
        if (error.code !== 'unsupported') connection.close()
      })
    }
  }

  async #lost (connection) {
    if (this.#connection !== connection) return
    this.#connection = undefined
    const signal = this.#end.signal
    if (signal.aborted) return
    this.dispatchEvent(new Event('lost'))
    for (let pause = redialMin; !signal.aborted; pause = Math.min(2 * pause, redialMax)) {
      while (this.#idle && !signal.aborted) await this.#changed()
      await this.#dial().catch(() => {})
      if (this.#connection) return this.dispatchEvent(new Event('back'))
      await sleep(pause, this.#changed())
    }
  }

  /** Resolves when there is another connection, or none any more. */
  #changed () { return new Promise(resolve => this.#waiting.add(resolve)) }

  /** Returns the best connection for a protocol, as soon as there is one. */
  async #best (protocol, signal) {
    for (;;) {
      signal?.throwIfAborted()
      this.#end.signal.throwIfAborted()
      const connection = this.#connection
      const bulk = protocol === bulkProtocol && connection?.route === 'relay'
      if (connection && (!bulk || connection.waited)) {
        if (bulk && !connection.bulk) throw failure('relay-only', 'there is no direct way, and the relay carries no files')
        return connection
      }
      await orAbort(this.#changed(), signal)
    }
  }

  /**
   * Opens a stream over the best connection, and waits for one if it was lost. Files go through a relay only if there
   * is no direct connection after some seconds. The signal also resets the open stream, so it must not be a deadline
   * for opening alone.
   *
   * Errors have the code unsupported if the peer does not support the protocol, no-answer if it does not answer, and
   * relay-only if the only way is a relay that carries no files.
   */
  async open (protocol, /** @type {CallOptions} */ { signal } = {}) {
    for (;;) {
      const connection = await this.#best(protocol, signal)
      try {
        const stream = await open(connection, protocol, openMax, signal)
        signal?.addEventListener('abort', () => stream.reset(), { once: true })
        return stream
      } catch (error) {
        if (error.code !== 'lost') throw error
        await connection.closed
      }
    }
  }

  /** Ends the connection and all its streams. */
  close (reason = failure('closed', 'the connection is closed')) {
    this.#end.abort(reason)
    this.#connection?.close()
    this.#wake()
  }
}

async function open (connection, protocol, max, signal) {
  /** @type {import('./stream.js').Stream | undefined} */
  let stream
  const late = () => failure('no-answer', 'the peer does not answer')
  try {
    return await within(max, signal, late, (async () => {
      stream = await connection.openStream()
      await propose(stream, protocol)
      return stream
    })())
  } catch (error) {
    stream?.reset()
    throw error
  }
}

/** Returns the addresses in groups with the same certhash, each of which needs one connection. */
function groups (addresses) {
  const found = {}
  for (const address of addresses) (found[hex(address.certhash)] ??= []).push(address)
  return Object.values(found)
}
