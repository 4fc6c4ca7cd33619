// Asks a group to keep copies of a file or folder. Sealed copies are encrypted, so that members can't
// read them.

import { post, remove } from './api.js'
import { browse } from './browse.js'
import { $, ask, copier, h, show, tell } from './dom.js'
import { working } from './files.js'
import { t } from './lang.js'
import { field } from './links.js'
import { among, visible, who, whoAll } from './text.js'
import { said } from './words.js'

// choosePin lets the user choose a file or folder of this computer, and pins it.
export async function choosePin(g, sealed) {
  const chosen = await browse(t.chooseToCopy, { files: true })
  if (!chosen) return
  const request = { what: chosen.path, path: chosen.path, own_name: true }
  if (sealed) await pinSealed(g, request, visible(chosen.name))
  else await pin(g, request, visible(chosen.name))
}

/** @typedef {{ title: string, means: string, yes: string, change: object }} Question */

/**
 * makeQuestion turns a refusal into a question, with the fields by which the request agrees. Other errors give nothing.
 * @param {{ kind?: string, values?: { peer?: string } }} error
 * @param {string} group its name
 * @param {{ replace?: boolean, allow_empty?: boolean, hidden?: boolean }} request
 * @param {string} name
 * @returns {Question | undefined}
 */
function makeQuestion({ kind, values }, group, request, name) {
  const title = t.replaceInGroup(name, visible(group))
  const isConflict = kind === 'pin_conflict' && !request.replace
  if (isConflict && values?.peer) return { title, means: t.belongsTo(nameOwner(values)) + ' ' + t.takeNameMeans, yes: t.replaceYes, change: { replace: true } }
  if (isConflict) return { title, means: t.replaceInGroupMeans, yes: t.replaceYes, change: { replace: true } }
  const needsHidden = (kind === 'pin_home_folder' || kind === 'pin_open_group') && !request.hidden
  if (needsHidden) return { title: t.keepHiddenAsk(name), means: said({ kind }), yes: t.keepCopies, change: { hidden: true } }
  if (kind === 'pin_empty' && !request.allow_empty) return { title: t.keepEmptyAsk(name), means: said({ kind }), yes: t.replaceYes, change: { allow_empty: true } }
}

/** @type {(values?: { peer?: string }) => string} */
const nameOwner = values => values?.peer ? who(values.peer) : t.formerMember

/**
 * sendPinAndAsk repeats a request with the user's answers. It returns nothing if the user cancels.
 * @param {import('./membership.js').Group} g
 * @param {object} request
 * @param {string} name
 * @returns {Promise<any>}
 */
async function sendPinAndAsk(g, request, name) {
  try {
    return await sendPin({ ...request, group: g.id }, name)
  } catch (error) {
    const question = makeQuestion(error, g.group, request, name)
    if (!question) throw error
    if (await ask(question.title, question.means, question.yes)) return sendPinAndAsk(g, { ...request, ...question.change }, name)
  }
}

/**
 * unpin asks first. Afterwards it names the versions that stay.
 * @param {string} group its ID
 * @param {{ id: string, name: string, repeat?: { path: string } }} p a line of GET /pins
 * @param {string} name
 * @returns {Promise<void>}
 */
export async function unpin(group, p, name) {
  const hasVersions = p.name && !/\.(kept-|path-|before-loss)/.test(p.name) // a second name has none
  const effects = [t.stopCopiesMeans, hasVersions && t.othersVersionsStay, p.repeat && t.repetitionEnds(among(p.repeat.path))]
  if (!await ask(t.stopCopiesAsk(name), effects.filter(Boolean).join(' '), t.stopCopies)) return

  const key = p.name ? { what: p.name, literal: true, pin: p.name } : { what: p.id }
  const { kept } = await remove('pins', { group, ...key })
  tell(kept ? t.versionsStay(name, kept.map(version => visible(version.name)).join(', ')) : t.copiesStopped(name))
}

// pin pins a file, and returns the answer, or nothing if the user cancels.
export async function pin(g, request, name) {
  const made = await sendPinAndAsk(g, request, name)
  if (!made) return
  const held = made.kept?.filter(version => !version.device && !version.path) ?? []
  const leftOut = made.sealed?.problem_count ?? made.left_out
  const warnings = [leftOut && t.leftOutOfCopies(leftOut), made.omitted && t.omittedFromCopies(made.omitted.map(visible).join(', ')),
    made.outdated && t.keepsNoVersions(whoAll(made.outdated)),
    made.sealed?.ungranted && t.phraseNeedsAdmin,
    made.sealed?.readable && t.alsoReadable, ...held.map(version => t.mostIsGone(visible(version.name)))].filter(Boolean)
  if (warnings.length) working($('pinning'), name).fail(warnings.join(' '), [])
  const pinName = made.sealed?.name ?? made.name
  tell(t.copiesKept(request.path && pinName ? visible(pinName) : name) + (made.unverified ? t.unverifiedName(visible(made.unverified)) : ''))
  return made
}

// The peer deletes its encrypted files when members have their copies, if the request is still open
// then. Browsers allow few connections, so only the newest request stays open.
let waiting

// sendPin returns as soon as the pin exists.
function sendPin(request, name) {
  const stop = new AbortController()
  const row = working($('pinning'), name, () => stop.abort())
  return new Promise((resolve, reject) => post('pins', request, line => {
    if (line.event === 'progress') row.at(t.reading, line.done ?? 0, line.total)
    if (line.event !== 'sealed') return
    waiting?.abort()
    waiting = stop
    resolve(line)
  }, stop.signal).then(resolve, reject)).finally(row.end)
}

async function pinSealed(g, request, name) {
  try {
    const made = await pin(g, { ...request, sealed: {} }, name)
    if (made?.first) show(t.yourPhrase, h('p', {}, t.keepGroupLink), field(made.link, t.link))
  } catch (error) {
    if (error.kind !== 'no_sealed_owner') throw error
    const owner = await askForPhrase(g.id)
    if (owner) await pin(g, { ...request, sealed: { owner } }, name)
  }
}

// askForPhrase shows a new recovery phrase before the peer stores it, because a phrase that the user has
// never seen restores nothing. It returns the public parts of that phrase, or of one that the user enters.
async function askForPhrase(group) {
  let phrase = await post('recovery-phrase', { group })
  const file = URL.createObjectURL(new Blob([phrase.file], { type: 'text/plain' }))
  const own = h('input', { name: 'words', autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false' })
  const kept = await ask(t.yourPhrase, [h('p', {}, t.phraseMeans),
    h('ol', { class: 'phrase', lang: 'en', 'aria-label': t.yourPhrase }, phrase.words.map(word => h('li', {}, word))),
    h('p', { class: 'row' }, h('a', { class: 'button', href: file, download: t.recoveryFile }, t.savePhrase), copier(phrase.file, t.phraseCopied)),
    h('details', {}, h('summary', {}, t.havePhrase), h('label', {}, t.twelveWords, own))], t.phraseKept, async () => {
    if (own.value.trim()) phrase = await post('recovery-phrase', { group, words: own.value })
  })
  URL.revokeObjectURL(file)
  return kept && phrase.owner
}
