// Presence messages, with which peers find each other and their shares on the local network
// by UDP multicast.
import { randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { EventEmitter, on } from 'node:events'
import { BlockList } from 'node:net'
import { networkInterfaces } from 'node:os'
import { envelope, integer, isTime, oneOf, open, optional, peerBytes, readJSON, sha256, text } from './formats.js'

const group = '239.192.42.42'
const port = 42042
const gone = 100_000 // ms without a message, after which a peer counts as new
const message = {
  v: oneOf(1),
  type: oneOf('hello', 'here', 'bye', 'want', 'have'),
  boot: integer(1),
  n: integer(1),
  time: optional(isTime),
  alias: optional(text(64)),
  addrs: [text(128)],
  want: [v => /^[0-9a-f]{16}$/.test(v)],
  ask: optional(text(32)),
  echo: optional(text(32))
}

/** Parses a datagram, and adds its sender. It throws if the datagram must be ignored. */
export function readPresence (datagram) {
  const sealed = readJSON(datagram, envelope)
  const m = readJSON(open('presence', sealed), message)
  if (datagram.length > 1200 || m.addrs?.length > 8 || m.want?.length > 16) throw new Error('presence: too much')
  return { ...m, sender: sealed.sender }
}

/** Returns the response to a nonce from asker. */
export const echo = (nonce, asker) => sha256(nonce, '\0', peerBytes(asker)).toString('hex', 0, 8)

/** Sends and receives presence messages on all IPv4 networks. */
export class Presence {
  #boot = Date.now()
  #n = 0
  #own = createSocket('udp4') // peers respond to the port from which a datagram was sent
  #interfaces = Object.values(networkInterfaces()).flat().filter(i => i.family === 'IPv4')
  #networks = new BlockList()

  /** addrs are the multiaddrs on which this peer listens. */
  constructor (identity, addrs = []) {
    Object.assign(this, { identity, addrs })
    for (const { address, cidr } of this.#interfaces) this.#networks.addSubnet(address, Number(cidr.split('/')[1]))
  }

  async open () { await bind(this.#own, 0) }

  close () { this.#own.close() }

  #seal (m) {
    const time = new Date().toISOString().replace(/\.\d+/, '')
    const whole = { v: 1, boot: this.#boot, n: ++this.#n, time, addrs: this.addrs, ...m }
    return JSON.stringify(this.identity.seal('presence', whole))
  }

  #tell (m, to) { this.#own.send(this.#seal(m), to.port, to.address) }

  async #tellAll (m) {
    const datagram = this.#seal(m)
    for (const { address } of this.#interfaces) {
      this.#own.setMulticastInterface(address)
      await new Promise(resolve => this.#own.send(datagram, port, group, resolve)) // errors of disabled interfaces are ignored
    }
  }

  // Calls take(message, from) for each valid message of another peer on a socket.
  #listen (socket, take) {
    socket.on('message', (datagram, from) => {
      try {
        const m = readPresence(datagram)
        if (m.sender !== this.identity.id && this.#networks.check(from.address)) take(m, from)
      } catch {} // ignore invalid messages and those of later versions
    })
  }

  /**
   * Announces this peer and responds to others until the returned function is called. held reports
   * whether this peer has the content, name or code with a key prefix.
   */
  async announce (held) {
    const all = createSocket({ type: 'udp4', reuseAddr: true })
    await bind(all, port)
    for (const { address } of this.#interfaces) all.addMembership(group, address)

    const heard = new Map() // last datagram of each sender
    const answer = (m, from, byUnicast) => {
      const last = heard.get(m.sender) ?? { boot: 0, at: -gone }
      if (m.boot < last.boot || m.boot === last.boot && m.n <= last.n) return // ignore duplicate datagrams
      if (heard.size > 1000) heard.clear()
      const at = performance.now()
      heard.set(m.sender, { boot: m.boot, n: m.n, at })
      const echoed = m.ask && echo(m.ask, m.sender)
      if (m.type === 'want') {
        const want = m.want?.filter(held)
        if (want?.length) this.#tell({ type: 'have', want, echo: echoed }, from)
      } else if (m.type === 'hello' || m.type === 'here' && (byUnicast ? m.ask : at - last.at > gone)) {
        this.#tell({ type: 'here', echo: echoed }, from)
      }
    }
    this.#listen(this.#own, (m, from) => answer(m, from, true))
    this.#listen(all, (m, from) => answer(m, from, false))

    const hellos = [0, 300, 1000].map(ms => setTimeout(() => this.#tellAll({ type: 'hello' }), ms))
    const here = setInterval(() => this.#tellAll({ type: 'here' }), 30_000)
    return async () => {
      hellos.forEach(clearTimeout)
      clearInterval(here)
      await this.#tellAll({ type: 'bye' })
      all.close()
    }
  }

  /** Asks all peers for a key prefix, and yields those that respond within patience ms as {id, addrs}. */
  async * whoHas (prefix, patience = 3000) {
    const ask = randomBytes(8).toString('hex')
    const answers = new EventEmitter()
    this.#listen(this.#own, (m, { address }) => {
      if (m.type !== 'have' || !m.want?.includes(prefix) || m.echo !== echo(ask, this.identity.id)) return
      answers.emit('have', { id: m.sender, addrs: (m.addrs ?? []).map(a => a.replace('/0.0.0.0/', `/${address}/`)) })
    })
    const asking = [0, 100, 400].map(ms => setTimeout(() => this.#tellAll({ type: 'want', want: [prefix], ask }), ms))
    try {
      for await (const [who] of on(answers, 'have', { signal: AbortSignal.timeout(patience) })) yield who
    } catch (err) {
      if (err.name !== 'AbortError') throw err
    } finally {
      asking.forEach(clearTimeout)
    }
  }
}

const bind = (socket, port) => new Promise((resolve, reject) => socket.once('error', reject).bind(port, resolve))
