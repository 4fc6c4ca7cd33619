// Links to shares: for people with p2pshare, and for browsers. The latter can also receive files.

import { one, post, remove } from './api.js'
import { $, act, button, copier, h, keyed, setChildren, setText, show as showDialog, tell } from './dom.js'
import { here, lastName, opener, revealer } from './here.js'
import { reachText } from './internet.js'
import { t } from './lang.js'
import * as library from './library.js'
import { thumbnail } from './pictures.js'
import { size, until, visible } from './text.js'
import { said } from './words.js'

let served = []

let told // whether the list was received before
const files = new Map() // files received from browsers, by path

export function update({ links }) {
  const fresh = links.flatMap(l => l.files ?? []).filter(f => !files.has(f.path))
  for (const f of fresh) files.set(f.path, f)
  if (told && fresh.length) tell(t.hasArrived(nameIn(fresh[0].path), fresh.length - 1))
  told = true
  served = links
  draw()
}

const nameIn = path => visible(lastName(path))

// arrived creates the row of a file that was received from a browser.
function arrived(f) {
  const name = nameIn(f.path)
  const look = opener({ path: f.path, name, kind: 'file' }, name)
  return { element: h('li', { class: 'done' }, h('div', { class: 'item' }, thumbnail({ path: f.path, name, kind: 'file' }),
    h('div', { class: 'text' }, h('p', { class: 'title' }, h('bdi', {}, name)),
      h('p', { class: 'meta' }, [size(f.size), t.fromAddress(f.from), t.savedAs(visible(f.path))].join(' · '))),
    h('div', { class: 'acts' }, look, revealer(() => f.path, name)))) }
}

let changed = () => {}
// onChange sets the function to call when a link is opened or closed, and regularly to
// update the remaining time.
export function onChange(f) { changed = f }

export function start() {
  setInterval(draw, 20000)
  library.follow('shares', draw)
}

// openLink returns the active browser link of a share, if there is one.
export const openLink = share => served.find(l => l.share === share.path)

// isInRow reports whether a link is shown in the row of its share.
function isInRow(l) {
  const share = library.at(l.share)
  return !!share && !share.kept && !share.download && openLink(share) === l
}

// draw lists the links and the files received through them. The link of a share is shown in
// the row of that share instead.
function draw() {
  if (!told) return
  const others = served.filter(l => !isInRow(l))
  $('links').hidden = !others.length
  keyed($('links-list'), others, l => l.url, makeRow)
  const newest = [...files.values()].reverse()
  const shown = $('dialog').querySelector('.arriving')
  if (shown) keyed(shown, newest.filter(f => served.find(l => l.url === shown.getAttribute('data-url'))?.files?.some(of => of.path === f.path)), f => f.path, arrived, t.nothingArrived)
  changed()
}

const nameOf = l => visible(l.name) || t.filesFromOthers

function makeRow(l) {
  const name = nameOf(l)
  const meta = h('p', { class: 'meta' })
  return {
    element: h('li', {}, h('div', { class: 'item' },
      h('div', { class: 'text' }, h('h3', {}, h('bdi', {}, name)), meta),
      h('div', { class: 'acts' },
        button(t.show, t.showLinkOf(name), async () => show(l)),
        button(t.closeLink, t.stopLinkOf(name), () => close(l))))),
    update(now) {
      l = now
      setText(meta, [l.url.replace(/^http:\/\/|\/#.*$/g, ''), l.name && l.size >= 0 ? size(l.size) : '', until(l.expires),
        l.receive ? t.savesInto(visible(l.receive)) : '', l.received ? t.filesCame(l.received) : ''].filter(Boolean).join(' · '))
    },
  }
}

// close ends a link before it expires.
export async function close(l) {
  await remove('serve-link', { url: l.url })
  served = served.filter(other => other.url !== l.url) // until the next event, Link would show the closed one
  draw()
  tell(t.linkClosed(nameOf(l)))
}

// show shows an active link and the files received through it.
function show(l) {
  showDialog(nameOf(l), browserLink(l), l.web_link && anyBrowser(l.web_link, t.opensAnywhere), l.receive && h('ul', { class: 'list arriving', 'aria-label': t.arrivedFiles, 'data-url': l.url }))
  draw()
}

// browserLink shows an active link, with its QR code for phones first.
const browserLink = l => h('div', { class: 'give' },
  picture(l.url, t.phoneQR),
  h('div', {}, h('p', {}, !l.receive ? t.scanToGet : l.name ? t.scanForBoth : t.scanToSend),
  field(l.url, t.browserLink),
  h('p', { class: 'quiet' }, t.linkEnds(until(l.expires)))))

const qrMax = 1200 // maximum length of a link in a QR code that phones can still read

/** @type {(link: string) => boolean} */
export const fitsQR = link => link.length <= qrMax

// picture shows a link as a QR code, if phones can read it.
export const picture = (link, alt) => fitsQR(link) && h('img', { class: 'qr', alt, src: '/api/v1/qr?text=' + encodeURIComponent(link) })

// field shows a link with a button that copies it.
export const field = (link, label) => h('div', { class: 'row' },
  h('div', { class: 'grow', 'data-link': link }, h('input', { readonly: true, value: link, 'aria-label': label, onfocus: event => event.target.select() })),
  copier(link, t.linkCopied, t.copy, t.copyThing(label)))

// anyBrowser shows a link that works on every network, and explains it.
export const anyBrowser = (link, about) => h('div', {}, h('p', { class: 'quiet' }, about), field(link, t.pageLink))

// peerLink shows a link for people with p2pshare.
const peerLink = ({ link, id, reach, obstacles }) => [
  h('p', { class: 'quiet' }, reachText(reach === 'network' ? t.worksNearby : t.worksAnywhere, { reach, obstacles })),
  field(link, t.link),
  h('details', {}, h('summary', {}, t.qrAndID), picture(link, t.qrOfLink), h('p', { class: 'mono' }, id)),
]

// showLink shows all links to a share.
export async function showLink(share) {
  const linked = await one('link', { what: share.path })
  showDialog(visible(share.name),
    linked.web_link && [h('h3', {}, t.forAnyBrowser), anyBrowser(linked.web_link, linked.reach === 'network' ? t.opensNearby : t.opensAnywhere)],
    h('h3', {}, t.forABrowser), forBrowsers(share),
    h('h3', {}, t.forPeers), peerLink(linked))
}

const times = [[600, t.tenMinutes], [3600, t.oneHour], [86400, t.oneDay], [7 * 86400, t.oneWeek]]

// forBrowsers returns the part of a share's dialog for people without p2pshare. It opens a
// link immediately, unless the peer wants the user to ask for it.
function forBrowsers(share) {
  const place = h('div', { role: 'status' })
  const summary = h('summary', {}, t.otherTerms)
  const terms = h('details')
  let now
  const put = link => {
    now = link
    place.replaceChildren(browserLink(link))
  }
  const drawTerms = () => setChildren(terms, summary, serving(now, async chosen => {
    if (chosen) await serve(chosen)
    terms.open = false
    drawTerms()
    summary.focus()
  }))
  const serve = async chosen => {
    const before = now
    put(await post('serve-link', { share: share.path, detached: true, ...chosen }, line => line.event === 'warning' && tell(said(line))))
    if (before) await remove('serve-link', { url: before.url }).catch(() => {}) // the link may have expired
  }
  const say = text => place.replaceChildren(h('p', {}, text))

  const open = openLink(share)
  if (open) put(open)
  else {
    say(t.oneMoment)
    serve({ expire_s: 3600, unasked: true }).then(() => terms.open || drawTerms(), error => say(said(error)))
  }
  drawTerms()
  return [place, terms]
}

// serving returns the form for the settings of a link. It begins with those of the open link, if there is one, and then calls
// submit without settings if the user has changed none.
function serving(open, submit) {
  const receive = h('input', { type: 'checkbox', name: 'receive', checked: !!open?.receive })
  const into = h('label', { class: 'grow', hidden: !receive.checked }, t.saveTheirsIn,
    h('input', { name: 'dir', value: open?.receive ?? here.folder, autocomplete: 'off', spellcheck: 'false' }))
  receive.addEventListener('change', () => { into.hidden = !receive.checked })

  const host = open ? new URL(open.url).hostname.replace(/^\[|\]$/g, '') : ''
  const spans = open ? [['', until(open.expires)], ...times] : times
  const secondsLeft = () => Math.max(1, (Date.parse(open.expires) - Date.now()) / 1000)

  return h('form', { class: 'row', id: 'serve', onsubmit: act(event => {
    const form = event.target
    const address = form.address.value.trim()
    const dir = receive.checked ? form.dir.value.trim() : ''
    const isUnchanged = open && !form.expire.value && address === host && dir === (open.receive ?? '')
    return submit(!isUnchanged && { expire_s: Number(form.expire.value) || secondsLeft(), ...(address && { address }), ...(dir && { receive: dir }) })
  }) },
  h('label', { class: 'grow' }, t.forHowLong, h('select', { name: 'expire' }, spans.map(([s, text]) => h('option', { value: s, selected: s === (open ? '' : 3600) }, text)))),
  h('label', { class: 'grow' }, t.atAddress, h('input', { name: 'address', value: host, autocomplete: 'off', spellcheck: 'false', placeholder: t.usualAddress })),
  h('label', { class: 'check' }, receive, t.letThemSend), into,
  h('button', { class: 'main' }, t.makeLink))
}
