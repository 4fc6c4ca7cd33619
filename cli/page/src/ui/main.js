// Starts the page: it opens the link in its address, and shows what the link is for.

import { proveCode } from '../files/code.js'
import { giving } from '../files/give.js'
import { keysOf, openOffer } from '../files/left.js'
import { tokenOf, unlockLink } from '../files/locked.js'
import { connect, identityOf, newIdentity } from '../net/connect.js'
import { parseLink } from '../net/link.js'
import { button, copier, h, setText, show } from './dom.js'
import { explain, isFinal } from './errors.js'
import { showOffer } from './get.js'
import { sendTo, showGiving } from './give.js'
import { lang, t } from './lang.js'
import { dropShared, isBuiltIn, register, takeShared } from './phone.js'
import { showStart } from './start.js'
import { computers, findMessage, keepMessage, remember, secretFor, tidyLinks } from './store.js'

const patience = 8000 // milliseconds after which the page says what may be missing

const fail = (code, message) => Object.assign(new Error(message), { code })

/** Runs work while the page shows that it connects. If work fails, the page says why. */
async function connecting (text, work) {
  const state = h('p', { role: 'status' })
  show(h('h1', {}, text), h('progress', { 'aria-label': text }), state)
  const timer = setTimeout(() => setText(state, t.stillConnecting), patience)
  try {
    if (!globalThis.RTCPeerConnection) throw fail('no-webrtc', 'there is no RTCPeerConnection')
    await work()
  } catch (error) {
    if (isFinal(error)) await showHome(explain(error))
    else {
      const again = button(t.again, () => connecting(text, work))
      show(h('h1', {}, t.notConnected), h('p', { role: 'alert', class: 'alarm' }, explain(error)), again)
      whenAllowed(() => again.isConnected && again.click())
    }
  } finally {
    clearTimeout(timer)
  }
}

let access // the browser may forget an unused PermissionStatus

/** Calls then when the user allows the page to use the local network. A browser may ask that for longer than a dial takes. */
async function whenAllowed (then) {
  try {
    access = await navigator.permissions.query({ name: /** @type {PermissionName} */ ('local-network-access') })
    access.onchange = () => access.state === 'granted' && then()
  } catch {} // this browser does not ask
}

async function openLink (fragment) {
  const link = parseLink(fragment)
  if (!link.peers.length) throw fail('no-peers', 'the link has no addresses for browsers')
  const message = findMessage(fragment)
  if (message) return showOffer(undefined, message)

  // The sender's addresses may differ when the link is opened again, and only the same identity gets the rest of the files.
  const subject = link.code ? link.code + '/' + link.peers[0].id : fragment
  const identity = identityOf(secretFor(subject, () => newIdentity().secret))
  const remote = await connect(link.peers, { identity, protocols: giving.protocols })
  try {
    if (!link.code) return showOffer(remote, { items: [{ name: link.name ?? link.id.slice(3, 15), kind: link.dir ? 'dir' : 'file', id: link.id }] })
    const keys = link.code.split('-').length > 4 && keysOf(link.code)
    const stream = await remote.open('/p2pshare/code/1')
    let offer = await proveCode(stream, keys ? keys.code : link.code, { self: identity.id, remote: remote.id })
    if (keys) offer = openOffer(offer, keys.note)
    if (!offer.receive && offer.count === 0) keepMessage(fragment, offer)
    if (!offer.receive) return showOffer(remote, offer)
    const computer = { id: remote.id, name: offer.alias, link: fragment, secret: identity.secret }
    const known = computers().some(c => c.id === remote.id)
    showGiving(remote, { ...computer, max: offer.max, uses: offer.uses, remember: await phone && !known && (() => remember(computer)) })
  } catch (error) {
    remote.close()
    throw error
  }
}

// showHome shows the page without a link. With a web host for phones, it also has the remembered
// computers, and what was shared with the page.
async function showHome (problem) {
  const shared = await phone && await takeShared()
  const send = computer => connecting(t.connectingTo(computer.name), async () => {
    const remote = await connect(parseLink(computer.link).peers, { identity: identityOf(computer.secret), protocols: giving.protocols })
    if (shared) sendTo(remote, { name: computer.name, sent: dropShared }, shared)
    else showGiving(remote, { name: computer.name, sent () {} })
  })
  showStart({ problem, shared, send: await phone && send })
}

/**
 * Adds the way to the sender's plain page. It is for networks that block WebRTC, and for files that this browser can't store.
 * @param {string} token
 */
function offerUnencrypted (token) {
  const leave = button(t.withoutEncryption, () => location.assign('/?unencrypted#' + token), { class: 'second' })
  document.querySelector('main').after(h('aside', {}, leave))
}

document.querySelector('body > p').remove() // the sentence for browsers that don't get here
document.documentElement.lang = lang
if (location.protocol === 'http:' && !isSecureContext) document.body.append(h('footer', {}, t.plainHTTP))
addEventListener('hashchange', () => location.reload())
const phone = register()
tidyLinks()
const fragment = location.hash.slice(1)
const token = location.protocol === 'http:' && tokenOf(fragment)
const open = () => connecting(t.connecting, () => openLink(token ? unlockLink(fragment) : fragment))
if (token) offerUnencrypted(token)
if (fragment && isBuiltIn(navigator)) {
  // Opening the link would make this browser its receiver, and no other could use it then.
  const link = h('p', { class: 'text' }, location.href)
  show(h('h1', {}, t.builtIn), h('p', {}, t.builtInHelp), link, copier(link, location.href, t.copyLink), button(t.openHere, open, { class: 'second' }))
} else if (fragment) open()
else showHome()
