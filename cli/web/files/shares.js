// Section for the shares of this device.

import { all as collect, list, one, post, remove } from './api.js'
import { $, act, alarm, ask, button, elsewhere, h, open, opener, pages, remember, setText, show, soon, tell } from './dom.js'
import { chooser, copyIn, missing, things, title, working } from './files.js'
import { t } from './lang.js'
import * as library from './library.js'
import { anyBrowser, close, field, forBrowsers, openLink, peerLink } from './links.js'
import { ago, size, until, visible, who } from './text.js'
import { said, saidIn } from './words.js'

let folder = ''

// known sets the folder of the peer once it is known.
export function known(peer) { folder = peer.folder }

export function start() {
  remember($('share-path').scope)
  chooser('', take)
  $('share-path').addEventListener('submit', act(sharePath))
  $('shares-filter').addEventListener('input', soon(filter, 200))
  library.follow('shares', (shares, now) => {
    all = shares.filter(share => !share.kept)
    total = now
    added = []
    read = true
    filter()
  })
}

// take copies dropped or chosen files into the folder and shares the copies.
export async function take(dropped) {
  const terms = scope() // read it now, because the user may change it for the next files
  let some = await things($('sharing'), dropped)
  const again = some.filter(thing => [...all, ...added].some(share => share.name === thing.name && share.size === thing.size))
  if (again.length && !await ask(t.shareTwice(title(again), again.length), t.shareTwiceMeans, t.shareTwiceYes)) {
    some = some.filter(thing => !again.includes(thing))
  }
  if (some.length) await shareAll(some, terms)
}

let turn = Promise.resolve() // earlier tasks, which must end first, because parallel ones would use up the browser's connections

function shareAll(things, terms) {
  const stop = new AbortController()
  const row = working($('sharing'), title(things), () => {
    stop.abort()
    row.end()
  })
  return turn = turn.catch(alarm).then(() => run(things, terms, row, stop.signal))
}

// scope returns the chosen audience for new shares, as part of a request.
function scope() {
  const chosen = $('share-path').scope.value
  return chosen && { scope: { [chosen]: true } }
}

// run shares each thing as soon as it is copied. Things that are ready at the same time
// share one request.
async function run(things, terms, row, signal) {
  const failed = []
  const ready = []
  const ended = [] // things that were copied before the user cancelled
  let shared = 0
  let sharing = Promise.resolve()
  const share = async () => {
    const now = new Map(ready.splice(0, togetherMax).map(thing => [thing.root, thing]))
    const settle = (thing, error) => {
      now.delete(thing.root)
      if (error) failed.push({ name: thing.name, error })
      else if (thing.files.every(f => f.copied)) thing.shared = true
      if (error) return
      shared++
      added.push(thing)
    }
    try {
      if (things.length === 1 && now.size) {
        await add({ path: things[0].root, ...terms }, row, signal)
        settle(things[0])
      } else if (now.size) {
        await post('shares/many', { paths: [...now.keys()], ...terms }, line => {
          if (line.event === 'warning') tell(said(line))
          if (line.event === 'outcome') settle(now.get(line.path), line.error)
        }, signal)
      }
    } catch (error) {
      if (signal.aborted) ended.push(...now.values())
      else for (const thing of now.values()) settle(thing, error)
    }
  }
  try {
    failed.push(...await copyIn(things, row, signal, thing => {
      if (thing.root) ready.push(thing)
      sharing = sharing.then(share)
    }))
  } catch (error) {
    alarm(error)
  }
  await sharing
  for (const thing of ended) await remove('shares', { what: thing.root }).catch(() => {}) // it may already be shared
  if (signal.aborted) {
    if (ended.length) tell(t.cancelledShare(title(ended), ended.length, visible(ended[0].root)))
    return
  }
  if (shared && things.length > 1) tell(shared < things.length ? t.someShared(shared, things.length) : t.allShared(title(things)))
  if (failed.length) row.fail(missing(failed), failed, () => shareAll(things.filter(thing => !thing.shared), terms))
  else row.end()
}

const togetherMax = 100 // paths per request

async function sharePath(event) {
  const form = event.target
  const row = working($('sharing'), visible(form.path.value), null)
  try {
    await add({ path: form.path.value.trim(), ...scope(), ...(form.watch.checked && { watch: true }) }, row)
    form.path.value = ''
  } finally {
    row.end()
  }
}

async function add(request, row, signal) {
  const done = await post('shares', request, line => {
    if (line.event === 'progress') row.at(t.reading, line.done, line.total)
    if (line.event === 'warning') tell(said(line))
  }, signal)
  tell(t.isShared(visible(done.name)))
  justShared(done)
}

// justShared shows the link of the newest share, so that the user can pass it on.
function justShared(share) {
  const name = visible(share.name)
  const notice = h('div', { class: 'notice' }, h('p', {}, h('strong', {}, t.isShared(name))),
    h('p', { class: 'quiet' }, t.giveLink), field(share.link, t.link),
    h('p', { class: 'row' }, button(t.forPhones, t.forPhonesThing(name), () => showLink(share)),
      button(t.dismiss, t.dismissThing(name), async () => notice.remove())))
  $('just-shared').replaceChildren(notice)
}

let all = [] // newest first, without shares that are restricted to this device
let added = [] // things shared in this tab since the list was loaded
let read = false
let total // number and size of all shares, if the list is incomplete
let found // shares that match the filter; undefined without a filter

const foundMax = 500

// find loads the shares whose name contains the text in the filter.
async function find() {
  const name = $('shares-filter').value.trim()
  const some = name ? await collect('shares', { newest: true, name, limit: foundMax }) : undefined
  if (name !== $('shares-filter').value.trim()) return // the filter has changed meanwhile
  found = some?.filter(share => !share.kept)
  draw()
}

const filter = () => find().catch(alarm)

function draw() {
  if (!read) return
  const bytes = total?.bytes ?? all.reduce((sum, share) => sum + share.size, 0)
  setText($('shares-n'), all.length ? t.sharesAndSize(total?.shares ?? all.length, size(bytes)) : '')
  if (total && !found && $('shares-list').shownMax > all.length) library.more()
  pages($('shares-list'), found ?? all, share => share.path + ' ' + share.name, makeRow, found ? t.noneOfThatName : t.nothingShared, draw,
    100, found ? undefined : total?.shares)
}

export const shown = library.shown
export const redraw = draw // called when links are opened or closed

// limits describes the audience of a share, or returns '' if everyone can see it.
function limits({ scope }) {
  if (!scope) return ''
  const people = [scope.to, ...scope.also ?? []].filter(Boolean)
  return [people.length && t.forOneOnly(people.map(who).join(', ')), scope.lan_only && t.scopeNearby, scope.unlisted && t.scopeLink]
    .filter(Boolean).join(' · ')
}

const states = { shared: '', modified: t.changedSince, missing: t.goneSince }

function makeRow(share) {
  const name = visible(share.name)
  const meta = h('p', { class: 'meta' })
  const watched = h('span', { class: 'tag' })
  const link = opener(share.id, share.name, name)
  const save = h('a', { class: 'button', download: true, hidden: !elsewhere, 'aria-label': t.downloadThing(name) }, t.download)
  const leftOut = button(t.leftOut, t.leftOutOf(name), async () => showLeftOut(share))
  const shut = button(t.closeLink, t.stopLinkOf(name), () => close(openLink(share)))
  const anew = button(t.shareAgain, t.shareAgainThing(name), () => shareAnew(share, name))
  const element = h('li', {}, h('div', { class: 'item' },
    h('div', { class: 'text' }, h('h3', {}, h('bdi', {}, name), watched), meta),
    h('div', { class: 'acts' }, link, save,
      button(t.link, t.linkTo(name), () => showLink(share)), shut,
      anew, leftOut, share.kind === 'dir' && button(t.lookInside, t.lookInsideThing(name), () => showInside(share.id, name)),
      button(t.stop, t.stopSharing(name), () => stopSharing(share, name)))))
  return {
    element,
    update(now) {
      share = now
      const reachable = openLink(share)
      shut.hidden = !reachable
      open(link, share.id, share.name, name)
      save.href = link.href + (share.kind === 'dir' ? '&format=zip' : '')
      const watch = share.watch
      watched.hidden = !watch
      setText(watched, !watch ? '' : watch.problem ? t.notUpToDate : t.upToDate)
      watched.className = watch?.problem ? 'tag warn' : 'tag ok'
      const wrong = [states[share.state] ?? share.state, saidIn(watch, 'problem')].filter(Boolean).join(' · ')
      setText(meta, [share.kind === 'dir' ? t.files(share.files ?? 0) : '', size(share.size),
        limits(share), share.added ? ago(share.added) : '', visible(share.path), reachable && t.openUntil(until(reachable.expires)), wrong].filter(Boolean).join(' · '))
      meta.classList.toggle('bad', wrong !== '')
      leftOut.hidden = !share.problem_count
      anew.hidden = share.kind === 'dir' || share.state !== 'modified' // for a folder, the excluded files are not known here
    },
  }
}

// shareAnew shares a changed file again, with the same settings.
async function shareAnew(share, name) {
  if (!await ask(t.shareAgainAsk(name), t.shareAgainMeans(visible(share.path)), t.share)) return
  const row = working($('sharing'), name, null)
  try {
    await add({ path: share.path, name: share.name, scope: share.scope, mirrors: share.mirrors, note: share.note, watch: !!share.watch }, row)
  } finally {
    row.end()
  }
}

function showLeftOut(share) {
  const more = share.problem_count - (share.problems?.length ?? 0)
  show(visible(share.name), h('p', {}, t.notSharedParts),
    h('ul', { class: 'inner', 'aria-label': t.notShared }, (share.problems ?? []).map(p =>
      h('li', {}, h('bdi', {}, p.path), h('p', { class: 'meta' }, said(p))))),
    more > 0 && h('p', { class: 'quiet' }, t.moreFiles(more)))
}

async function stopSharing(share, name) {
  if (!await ask(t.stopSharingAsk(name), t.fileStays, t.stopSharingYes)) return
  await remove('shares', { what: share.path })
  $('just-shared').replaceChildren()
  tell(t.notSharedNow(name))
}

// isNear reports whether a multiaddr belongs to a local network, where phones can reach it.
const isNear = addr => /^\/ip4\/(10|192\.168|172\.(1[6-9]|2\d|3[01]))\./.test(addr)

async function showLink(share) {
  const [linked, now] = await Promise.all([one('link', { what: share.path }), one('status')])
  show(visible(share.name),
    linked.web_link && [h('h3', {}, t.forAnyBrowser), anyBrowser(linked.web_link, linked.reach === 'network' ? t.opensNearby : t.opensAnywhere)],
    h('h3', {}, t.forABrowser), forBrowsers(share, folder, now.addrs.some(isNear)),
    h('h3', {}, t.forPeers), peerLink(linked))
}

const entriesMax = 500

// showInside lists the entries of a directory, on this peer or another one.
export async function showInside(what, name, peers) {
  const rows = h('ul', { class: 'inner', 'aria-label': t.inside })
  show(name, rows)
  let n = 0
  for await (const entry of list('entries', { what, ...(peers && { peer: peers }) })) {
    if (++n > entriesMax) {
      rows.append(h('li', { class: 'quiet' }, t.andMoreInside))
      return
    }
    rows.append(h('li', {}, h('bdi', {}, visible(entry.path)), ' ', h('span', { class: 'quiet' }, entry.kind === 'dir' ? '' : size(entry.size))))
  }
  if (!n) rows.append(h('li', { class: 'quiet' }, t.emptyFolder))
}
