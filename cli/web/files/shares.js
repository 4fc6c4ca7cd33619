// Lists the shares of this device. New ones are made in sharing.js.

import { describeUploads } from './activity-uploads.js'
import { all as collect, post, remove } from './api.js'
import { describeAudience, makeAudience } from './audience.js'
import { browse } from './browse.js'
import { describeEnded } from './crowds.js'
import { $, alarm, ask, button, h, keyed, pages, setChildren, setText, show, showFilter, soon, tell } from './dom.js'
import { elsewhere, opener, revealer, setTarget } from './here.js'
import { t } from './lang.js'
import * as library from './library.js'
import { close, openLink, showLink } from './links.js'
import { thumbnail } from './pictures.js'
import { addPath, showNew } from './sharing.js'
import { ago, size, until, visible } from './text.js'
import { said, saidIn } from './words.js'

let all // newest first, without shares that are restricted to this device
let total // number and size of all shares, if the list is incomplete
let found // shares that match the filter; undefined without a filter

/** @param {{ kept?: boolean, download?: boolean, state: string }} share */
const isPassedOn = share => !share.kept && !!share.download && share.state === 'shared'

/** @param {{ kept?: boolean, download?: boolean, state: string }} share */
const isListed = share => share.download ? isPassedOn(share) && $('shares-downloads').checked : !share.kept

export function start() {
  $('shares-filter').addEventListener('input', soon(filter, 200))
  $('shares-downloads').addEventListener('change', library.load)
  library.follow('shares', (shares, now) => {
    $('shares-downloads').closest('label').hidden = !shares.some(isPassedOn)
    all = shares.filter(isListed)
    total = now
    filter()
  })
}

const foundMax = 500

// find loads the shares whose name contains the text in the filter.
async function find() {
  const name = $('shares-filter').value.trim()
  const some = name ? await collect('shares', { newest: true, name, limit: foundMax }) : undefined
  if (name !== $('shares-filter').value.trim()) return // the filter has changed meanwhile
  found = some?.filter(isListed)
  draw()
}

const filter = () => find().catch(alarm)

function draw() {
  if (!all) return
  showFilter($('shares-filter'), all.length)
  const bytes = total?.bytes ?? all.reduce((sum, share) => sum + share.size, 0)
  setText($('shares-n'), all.length ? t.sharesAndSize(total?.shares ?? all.length, size(bytes)) : '')
  if (total && !found && $('shares-list').shownMax > all.length) library.more()
  pages($('shares-list'), found ?? all, share => share.path + ' ' + share.name, makeRow, found ? t.noneOfThatName : t.nothingShared, draw,
    100, found ? undefined : total?.shares)
}

export const redraw = draw // called when links are opened or closed, and after uploads

const states = { shared: '', modified: t.changedSince, missing: t.goneSince }

/**
 * describeStanding says who can download a share now.
 * @param {{ standing?: string, scope?: object, download?: boolean }} share
 * @returns {string}
 */
function describeStanding({ standing, scope, download }) {
  if (standing === 'held_back') return t.heldBack
  if (standing === 'suspended') return t.sharingSuspended
  if (standing === 'resting') return t.sharingRests
  if (standing === 'stopped') return t.sharingStopped
  return describeAudience(presentScope({ standing, scope: download ? { ...scope, unlisted: true } : scope }))
}

/** @param {{ standing?: string, scope?: any }} share */
const presentScope = ({ standing, scope }) => standing === 'nearby' ? { ...scope, lan_only: true } : scope

function makeRow(share) {
  const name = visible(share.name)
  const meta = h('p', { class: 'meta' })
  const wrong = h('p', { class: 'meta bad' })
  const uploads = h('div', { class: 'uploads' })
  const watched = h('span', { class: 'tag' })
  const action = (text, label, work, className = '') => Object.assign(button(text, label, work), { className })
  const link = opener()
  const save = h('a', { class: 'button', download: true, 'aria-label': t.downloadThing(name) }, t.download)
  const give = action(t.link, t.linkTo(name), () => showLink(share))
  const access = action(t.changeAudience, t.onThing(t.changeAudience, name), () => changeAudience(share, name))
  const anew = action(t.shareAgain, t.shareAgainThing(name), () => shareAnew(share, name))
  const locate = action(t.findIt, t.onThing(t.findIt, name), () => findMoved(share, name), 'main')
  const shut = action(t.closeLink, t.stopLinkOf(name), () => close(openLink(share)), 'plain')
  const leftOut = action(t.leftOut, t.leftOutOf(name), async () => showLeftOut(share), 'plain')
  const reveal = revealer(() => share.path, name)
  const stop = action(t.stopSharingYes, t.stopSharing(name), () => stopSharing(share, name), 'plain')
  const [main, others] = [0, 1].map(() => h('div', { class: 'acts' }))
  const path = h('p', { class: 'text meta' }, visible(share.path))
  const element = h('li', {}, h('div', { class: 'item' }, thumbnail(share),
    h('div', { class: 'text' }, h('h3', {}, h('bdi', {}, name), watched), meta, wrong), main),
  h('div', { class: 'item below' }, path, others))
  return {
    element,
    update(now) {
      share = now
      const reachable = openLink(share)
      const gone = share.state === 'missing'
      const watch = share.watch
      const fileProblem = share.kind !== 'dir' && share.problems?.[0] // the file has grown
      const outdated = share.state === 'modified' || fileProblem
      const isIdle = share.own && ['stopped', 'held_back'].includes(share.standing)
      setTarget(link, share, name)
      save.href = link.href + (share.kind === 'dir' ? '&format=zip' : '')
      setChildren(main, ...gone ? [!share.owner && locate] : [(outdated || isIdle) && !share.owner && anew, give, link, elsewhere && link.textContent !== save.textContent && save, share.own && access])
      setChildren(others, !gone && reveal, !fileProblem && share.problem_count && leftOut, reachable && shut, stop)
      const lines = [...describeEnded(share.path), ...describeUploads(share.path)]
      keyed(uploads, lines, line => line, line => ({ element: h('p', { class: 'meta' }, line) }))
      if (uploads.hasChildNodes()) element.append(uploads) // a long list has few rows with uploads
      watched.hidden = !watch || gone
      setText(watched, !watch ? '' : watch.problem ? t.notUpToDate : t.upToDate)
      watched.className = watch?.problem ? 'tag warn' : 'tag ok'
      setText(wrong, [states[share.state] ?? share.state, fileProblem && said(fileProblem), !gone && saidIn(watch, 'problem')].filter(Boolean).join(' · '))
      setText(meta, [share.kind === 'dir' && t.files(share.files ?? 0), size(share.size), describeStanding(share),
        share.until && t.untilTime(until(share.until)), share.added && ago(share.added), reachable && t.openUntil(until(reachable.expires))].filter(Boolean).join(' · '))
    },
  }
}

// addAgain shares a path with the settings that an existing share has now.
const addAgain = (share, path = share.path) => addPath({ path, continues: share.path, same_options: true, drop_restrictions: true }, visible(share.name))

async function shareAnew(share, name) {
  if (await ask(t.shareAgainAsk(name), t.shareAgainMeans(visible(share.path)), t.share)) showNew(await addAgain(share))
}

async function changeAudience(share, name) {
  const audience = makeAudience(presentScope(share))
  const warnings = []
  let now
  await ask(name, [audience.element, h('p', { class: 'quiet' }, t.theyKeepCopies)], t.save, async () => {
    if (!audience.isChanged()) return
    now = await post('shares/audience', { path: share.path, scope: audience.readScope() }, line => line.event === 'warning' && warnings.push(said(line)))
  })
  if (!now) return

  $('just-shared').replaceChildren()
  tell([t.onThing(name, describeStanding(now)), ...new Set(warnings)].join(' · '))
}

// findMoved asks where a missing share is now. Shares that were moved along with it, for example to a
// new computer, are then looked for there.
async function findMoved(share, name) {
  const chosen = await browse(t.whereIs(name), { files: share.kind !== 'dir' })
  if (!chosen) return
  const move = async (share, path) => {
    await addAgain(share, path)
    if (path !== share.path && library.at(share.path)) await remove('shares', { what: share.path }).catch(() => {}) // adding may have replaced it
  }
  const [from, to] = differingStarts(share.path, chosen.path)
  const others = all.filter(other => other.path !== share.path && other.state === 'missing' && from && other.path.startsWith(from))
  await move(share, chosen.path)
  let moved = 1
  if (others.length && await ask(t.findOthersAsk(others.length), t.findOthersMeans(visible(from), visible(to)), t.share)) {
    for (const other of others) await move(other, to + other.path.slice(from.length)).then(() => moved++, () => {}) // its row still says that it is missing
  }
  tell(t.foundAgain(moved))
}

// differingStarts returns two paths without the elements with which both end, or nothing if there are none.
function differingStarts(...paths) {
  const [a, b] = paths.map(path => path.match(/[^/\\]*[/\\]|[^/\\]+/g))
  const bare = element => element.replace(/[/\\]$/, '')
  let same = 0
  while (same < Math.min(a.length, b.length) - 1 && bare(a.at(-1 - same)) === bare(b.at(-1 - same))) same++
  return same ? [a, b].map(elements => elements.slice(0, -same).join('')) : []
}

function showLeftOut(share) {
  const more = share.problem_count - (share.problems?.length ?? 0)
  show(visible(share.name), h('p', {}, t.notSharedParts),
    h('ul', { class: 'inner', 'aria-label': t.notShared }, (share.problems ?? []).map(p =>
      h('li', {}, h('bdi', {}, p.path), h('p', { class: 'meta' }, said(p))))),
    more > 0 && h('p', { class: 'quiet' }, t.moreFiles(more)))
}

async function stopSharing(share, name) {
  const effects = [h('p', {}, t.fileStays), share.own && h('p', {}, t.theyKeepCopies, ' ', t.seedersStop)].filter(Boolean)
  if (!await ask(t.stopSharingAsk(name), effects, t.stopSharingYes)) return

  const removed = await remove('shares', { what: share.path })
  $('just-shared').replaceChildren()
  if (!removed?.still_in) {
    tell(t.notSharedNow(name))
    return
  }
  show(name, h('p', {}, t.stillInFolders(removed.still_in.length)),
    h('ul', { class: 'inner' }, removed.still_in.map(path => h('li', {}, h('bdi', {}, visible(path))))))
}
