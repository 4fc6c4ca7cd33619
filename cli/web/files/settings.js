// The settings that the peer keeps in its configuration file.

import { one, post } from './api.js'
import { browse } from './browse.js'
import { $, act, ask, h, setText, tell } from './dom.js'
import { loadHere, setFolder } from './here.js'
import { languages, t } from './lang.js'
import { logOut } from './session.js'
import { setAlias, visible, whoAll } from './text.js'
import { said } from './words.js'

const mebibyte = 2 ** 20
const sentRateMax = 9e18 // the API's integers have 64 bits; the peer explains that this rate is too high
const rates = ['max_up', 'max_down']
// A rate is a number of MiB/s, unless it has a unit. The groups are the number, the unit's prefix, its i, and the rest of a unit of bits.
const rateForm = String.raw`\s*(\d+[.,]?\d*|[.,]\d+)\s*(?:(?![mg]b\/s)([kKmMgG])(i?)(?:[Bo](?:\/s|ps)?|([bB]its?(?:\/s)?|bps|b\/s))\s*)?`
const switches = ['autostart', 'menus', 'notifications', 'activity', 'serve', 'ipfs']
const field = name => $('set-' + name)

export function start() {
  field('language').append(h('option', { value: '' }, t.asBrowser), ...Object.entries(languages).map(([tag, name]) => h('option', { value: tag, lang: tag }, name)))
  field('language').addEventListener('change', act(async () => {
    await save({ language: field('language').value })
    location.reload()
  }))
  for (const id of ['set-alias', 'rename']) $(id).addEventListener('click', act(rename))
  field('folder').addEventListener('click', act(chooseFolder))
  for (const name of switches) field(name).addEventListener('change', act(() => save({ [name === 'ipfs' ? 'internet' : name]: field(name).checked })))
  $('limits').addEventListener('submit', act(saveLimits))
  for (const name of rates) field(name).pattern = rateForm
  $('network').addEventListener('submit', act(joinNetwork))
  for (const name of [...rates, 'bootstrap']) field(name).addEventListener('input', () => edited.add(name))
  $('restart').addEventListener('click', act(() => ask(t.restartAsk, t.restartMeans, t.restart, () => post('restart'))))
  $('quit-top').addEventListener('click', act(() => ask(t.quitAsk, t.quitMeans, t.quit, () => post('quit'))))
  $('logout').addEventListener('click', act(() => logOut(() => post('logout'))))
}

// parseRate returns the bytes per second in a text that the browser has checked against rateForm. An empty text is 0.
function parseRate(text) {
  const [, number = '0', prefix = 'M', binary = 'i', bits] = text.match(rateForm) ?? []
  const unit = (binary ? 1024 : 1000) ** { k: 1, m: 2, g: 3 }[prefix.toLowerCase()]
  return Math.min(Math.round(Number(number.replace(',', '.')) * unit / (bits ? 8 : 1)), sentRateMax)
}

/** @type {() => Promise<void>} saveLimits leaves out an untouched field, which may be rounded or outdated. */
function saveLimits() {
  const changed = rates.filter(isChanged)
  for (const name of rates) if (!isChanged(name)) edited.delete(name)
  return changed.length ? save(Object.fromEntries(changed.map(name => [name, parseRate(field(name).value)]))) : shown()
}

const edited = new Set() // fields in which the user has typed, and that are not saved yet

/** @type {(name: string) => boolean} */
const isChanged = name => field(name).value.trim() !== field(name).defaultValue

/** @type {(name: string, text: string) => void} drawField keeps what the user is typing. */
function drawField(name, text) {
  if (!edited.has(name)) field(name).value = field(name).defaultValue = text
}

export const shown = async () => draw(await one('settings'))

/** @returns {Promise<void>} */
async function rename() {
  const { alias, locked } = await one('settings')
  if (locked.alias) throw new Error(t.lockedAtStart(locked.alias.name))
  const name = h('input', { name: 'alias', required: true, autocomplete: 'off', value: alias })
  const renamed = ask(t.renameComputer, h('label', {}, t.nameOthersSee, name), t.save, () => name.value.trim() !== alias && save({ alias: name.value.trim() }))
  name.focus()
  name.select()
  if (await renamed) await loadHere()
}

async function chooseFolder() {
  const chosen = await browse(t.savesIn)
  if (chosen && chosen.path !== (await one('settings')).folder) await save({ folder: chosen.path })
}

/**
 * joinNetwork saves the line of a bootstrap peer, and shows whether that peer has answered.
 * @returns {Promise<void>}
 */
async function joinNetwork() {
  if (!edited.has('bootstrap') && !isChanged('bootstrap')) return shown() // the field may be outdated, and lacks the key of a closed network
  const line = field('bootstrap').value.trim()
  setText($('server-state'), line ? t.tryingServer : '')
  const now = await post('network', { line }).catch(async error => {
    await shown().catch(() => {}) // the first error is the one to report
    throw error
  })
  edited.delete('bootstrap')
  draw(now)
  const state = [now.problem ? said(now.problem) : t.serverAnswered, now.closed_network ? t.inClosedNetwork : '', ...(now.groups ?? []).map(sayWhoNeedsLine)]
  if (line) setText($('server-state'), state.join(' ').trim())
  tell(now.needs_restart ? t.afterRestart : t.settingSaved)
}

function sayWhoNeedsLine({ group, members }) {
  for (const m of members) if (m.alias) setAlias(m.peer, visible(m.alias))
  return t.groupNeedsLine(visible(group), whoAll(members.map(m => m.peer)))
}

// save changes some settings. If that fails, the fields show the previous ones again.
export async function save(changes) {
  try {
    const now = await post('settings', changes)
    for (const name of Object.keys(changes)) edited.delete(name)
    draw(now)
    tell(now.needs_restart ? t.afterRestart : t.settingSaved)
  } catch (error) {
    await shown().catch(() => {}) // the first error is the one to report
    throw error
  }
}

function draw(now) {
  $('settings-list').classList.remove('loading')
  setFolder(now.folder ?? '')
  field('language').value = now.language ?? ''
  for (const name of switches) field(name).checked = !!now[name]
  for (const name of rates) drawField(name, now[name] ? String(+(now[name] / mebibyte).toFixed(3)) : '')
  drawField('bootstrap', (now.bootstrap ?? []).join(' '))
  setText($('server-state'), now.closed_network ? t.inClosedNetwork : '')
  for (const name of ['alias', 'folder', 'language', 'bootstrap', ...switches, ...rates]) drawLock(field(name), now.locked[name])
  $('save-server').disabled = field('bootstrap').disabled
  $('only-ipfs').hidden = !now.ipfs || now.internet
  field('ipfs').disabled ||= !!now.closed_network
  setText($('needs-restart'), now.needs_restart ? t.afterRestart : '')
  $('restart').hidden = !now.can_restart
  $('restart').className = now.needs_restart ? 'main' : ''
}

// drawLock disables the field of a setting that can't be changed here, and shows the reason below it.
function drawLock(element, lock) {
  element.disabled = !!lock
  element.reason?.remove()
  if (!lock) return
  element.reason = h('p', { class: 'meta lock' }, { system: t.lockedBySystem, unsupported: t.notOnThisSystem }[lock.by] ?? t.lockedAtStart(lock.name))
  element.closest('.rows > *').append(element.reason)
}
