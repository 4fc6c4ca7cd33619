// Answers three questions at the top of the settings: whether people on this network can reach this
// computer, whether people elsewhere can, and how much space its disk has.

import { one } from './api.js'
import { $, ask, button, h, keyed, setText } from './dom.js'
import { t } from './lang.js'
import { isShown } from './places.js'
import { save } from './settings.js'
import { size } from './text.js'

const askEvery = 3000 // ms

export function start() {
  setInterval(() => { if (isShown('settings') && !document.hidden && $('stopped').hidden) shown().catch(() => {}) }, askEvery) // the page reports a stopped peer itself
}

const looks = { yes: 'good', ok: 'good', no: 'warn', low: 'warn', full: 'bad' }

export async function shown() {
  const { nearby, elsewhere, disk } = await one('answers')
  keyed($('answers'), [
    { question: t.peopleNearby, ...nearby, answer: t.reaches[nearby.state], reason: nearby.why === 'seen' ? t.devicesSeen(nearby.neighbors) : t.whyNearby[nearby.why] },
    { question: t.peopleElsewhere, ...elsewhere, answer: t.reaches[elsewhere.state], reason: t.whyElsewhere[elsewhere.why], fix: elsewhere.why === 'switched_off' },
    { question: t.disk, ...disk, answer: disk.free < 0 ? t.unknown : t.freeSpace(size(disk.free)), reason: t.whyDisk[disk.state] },
  ], row => row.question, makeRow)
}

function makeRow({ question }) {
  const answer = h('strong')
  const reason = h('p', { class: 'meta' })
  const line = h('p', { role: 'status', tabindex: -1 }, question, ' ', answer)
  const change = button(t.change, t.changeReach, async () => {
    if (!await ask(t.beFoundAsk, t.beFoundCosts, t.switchOn, () => save({ internet: true }))) return
    line.focus() // the button disappears
    await shown()
  })
  return {
    element: h('li', { class: 'item' }, h('div', { class: 'text' }, line, reason), h('div', { class: 'acts' }, change)),
    update(now) {
      setText(answer, now.answer)
      answer.className = looks[now.state] ?? ''
      setText(reason, now.reason ?? '')
      change.hidden = !now.fix
    },
  }
}
