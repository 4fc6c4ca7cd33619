// Asks whether shares may go farther than their user was told, after this computer has moved or has joined another network.

import { one, post } from './api.js'
import * as attention from './attention.js'
import { $, button, h, keyed, soon } from './dom.js'
import { t } from './lang.js'
import { among } from './text.js'
import { said } from './words.js'

/** @typedef {{to: 'here' | 'anywhere', cause: string, count: number, names: string[], token: string}} Question */

let latest = 0 // counts the requests, so that a slow answer can't replace a newer one

async function load() {
  const mine = ++latest
  const { questions } = await one('shares/reach')
  if (mine !== latest) return
  attention.ask('reach', questions.map((/** @type {Question} */ q) => ({ id: q.token, text: describe(q) })))
  keyed($('reach-questions'), questions, q => q.token, makeRow)
}

// changed loads the questions again. The page reports a peer that does not answer, so errors are left out here.
export const changed = soon(() => load().catch(() => {}), 500)

/** @param {Question} q */
function describe(q) {
  const names = q.names.map(among).join(', ') + (q.count > q.names.length ? ', …' : '')
  return said({ key: 'reach.' + q.cause, values: { n: q.count, names } })
}

/** @param {Question} q */
function makeRow(q) {
  const text = describe(q)
  /** @type {(label: string, agree: boolean) => HTMLElement} */
  const answer = (label, agree) => button(label, t.onThing(label, text), () => post('shares/reach', { to: q.to, token: q.token, agree }).finally(changed))
  const actions = h('div', { class: 'acts' }, answer(q.to === 'here' ? t.shareHereToo : t.shareAnywhere, true), answer(t.keepReach, false))
  return { element: h('li', { class: 'item short' }, h('p', { class: 'text' }, text), actions) }
}
