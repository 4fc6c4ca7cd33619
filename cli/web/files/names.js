// Contacts, blocked devices and files, and remembered choices.

import { all, one, post } from './api.js'
import { $, act, ask, button, h, keyed, setText, tell } from './dom.js'
import { t } from './lang.js'
import { ago, setPetnames, shortPeer, visible, who } from './text.js'
import { withoutIsolation } from './visible.js'

export function start() {
  $('trust').addEventListener('submit', act(async event => {
    const form = event.target
    await change('trust', { who: form.who.value.trim(), petname: form.petname.value.trim() })
    tell(t.contactSaved(visible(form.petname.value)))
    form.reset()
  }))
  $('block').addEventListener('submit', act(async event => {
    const form = event.target
    await change('block', { what: form.what.value.trim() })
    tell(t.isNowBlocked)
    form.reset()
  }))
}

let changed = () => {}
// onChange sets the function to call after the contacts were loaded.
export function onChange(f) { changed = f }

// trust saves a device as a contact, after the user has compared its words and confirmed its name. It reports
// whether the user has agreed.
export async function trust(peer, name) {
  const device = await one('device', { peer })
  const field = h('input', { name: 'answer', required: true, autocomplete: 'off', value: device.suggested })
  const saved = ask(t.saveContactAsk(name), [h('p', {}, t.compareWords), h('p', { class: 'words', lang: 'en' }, device.words.join(' ')),
    h('p', { class: 'quiet' }, t.contactMeans), h('label', {}, t.callIt, field)], t.saveContact,
  () => change('trust', { who: peer, petname: field.value.trim() }))
  field.focus()
  field.select()
  if (await saved) tell(t.contactSaved(visible(field.value.trim())))
  return saved
}

/** @type {(peer: string, accept: boolean) => Promise<void>} */
export const setAccepting = (peer, accept) => change('trust', { who: peer, accept })

export const untrust = (peer, name) => ask(t.removeContactAsk(name), '', t.remove, () => change('untrust', { who: peer }))

// block blocks a peer or a file after a confirmation.
export async function block(what, name) {
  const means = what.startsWith('b3:') ? t.blockFile : t.blockDevice(name)
  if (await ask(t.blockAsk(name), means, t.block, () => change('block', { what, label: withoutIsolation(name) }))) tell(t.thingBlocked(name))
}

// load loads the contacts, which may have been changed elsewhere.
export async function load() {
  const book = await all('names')
  setPetnames(book)
  changed()
  const of = kind => book.filter(e => e.kind === kind)
  keyed($('choices'), of('choice'), e => e.name + (e.peer ?? '') + (e.id ?? ''), e => makeRow(e, visible(e.name), [e.peer && t.sharedBy(who(e.peer)), e.id],
    button(t.forget, t.forgetThing(visible(e.name)), () => ask(t.forgetAsk(visible(e.name)), '', t.forget, () => change('forget', { name: e.name })))), t.noChoices)
  keyed($('blocks'), of('block'), e => e.peer ?? e.id, makeBlock)
  $('blocked').hidden = !of('block').length
  const damaged = of('damaged')
  $('damaged').hidden = !damaged.length
  setText($('damaged'), damaged.length ? t.contactsDamaged(damaged.map(e => visible(e.path)).join(', ')) : '')
}

function makeBlock(e) {
  const name = e.label ? visible(e.label) : e.peer ? t.deviceCalled(who(e.peer)) : e.id
  return makeRow(e, name, [e.label && (e.id ?? t.deviceCalled(shortPeer(e.peer)))],
    button(t.unblock, t.unblockThing(name), () => change('unblock', { what: e.peer ?? e.id })))
}

function makeRow(e, name, about, action) {
  const meta = h('p', { class: 'meta' })
  return {
    element: h('li', {}, h('div', { class: 'item' },
      h('div', { class: 'text' }, h('h3', {}, h('bdi', {}, name), e.mixed && h('span', { class: 'tag warn' }, t.mixes(e.mixed)),
        e.like && h('span', { class: 'tag warn' }, t.looksLike(visible(e.like)))), meta),
      h('div', { class: 'acts' }, action))),
    update(now) { setText(meta, [...about, now.since && ago(now.since)].filter(Boolean).join(' · ')) },
  }
}

async function change(op, request) {
  await post('names/' + op, request)
  await load()
}
