// Asks whether people on other networks may use a code. They meet through IPFS and BitTorrent, whose nodes belong
// to strangers, so this needs consent.

import { one, post } from './api.js'
import { alarm, ask, button, h, setText } from './dom.js'
import { t } from './lang.js'
import { said } from './words.js'

const lookEvery = 1000 // ms

/**
 * askToJoin explains the networks, and reports whether the user has agreed. They are then used until p2pshare stops.
 * @type {(note?: string) => Promise<boolean>}
 */
const askToJoin = note => ask(t.useInternetAsk, [h('p', {}, t.serversSeeYou), note && h('p', {}, note)], t.allow,
  () => post('ipfs', { now: true, mainline: true }))

/**
 * reachText adds the obstacles to the text that says where a code or a link works. It leaves the text out if the code or
 * link works nowhere, or if an obstacle says where it works.
 * @param {string} text
 * @param {{reach?: string, obstacles?: {local?: boolean, key?: string}[]}} state
 * @returns {string}
 */
export function reachText(text, { reach, obstacles = [] }) {
  const nowhere = reach !== 'anywhere' && obstacles.some(o => o.local)
  const mostHomes = obstacles.some(o => o.key === 'reach.most_homes')
  return [...nowhere || mostHomes ? [] : [text], ...obstacles.map(said)].join(' ')
}

// codeReach says where a code works, and lets the user extend that. label is the text of the button, and note is added to its explanation.
export function codeReach(label = t.letOthersGetIt, note) {
  const state = h('p', { class: 'quiet', role: 'status', tabindex: -1 })
  const allow = button(label, '', async () => {
    if (!await askToJoin(note)) return
    await look()
    if (question.hidden) state.focus() // the button had it
  })
  const question = h('p', { class: 'row', hidden: true }, allow)
  const box = h('div', {}, state, question)
  async function look() {
    const [now, network] = await Promise.all([one('status'), post('ipfs')])
    const anywhere = now.reach === 'anywhere'
    setText(state, reachText(anywhere ? t.worksEverywhere : network.on && !now.obstacles ? t.lookingForServers : t.worksHere, now))
    question.hidden = anywhere || !network.ask
    if (now.obstacles || !anywhere && network.on) setTimeout(() => { if (box.isConnected) look().catch(() => {}) }, lookEvery)
  }
  look().catch(alarm)
  return box
}

// searchInternet lets the user search for the device with a code on the internet as well. joined is called when this peer
// does so. The result is empty if a setting already decides it.
export async function searchInternet(question, note, joined) {
  if (!(await post('ipfs')).ask) return ''
  const search = button(t.searchInternet, '', async () => {
    if (!await askToJoin(note)) return
    box.remove()
    joined()
  })
  const box = h('div', {}, h('p', {}, question), h('p', { class: 'row' }, search))
  return box
}
