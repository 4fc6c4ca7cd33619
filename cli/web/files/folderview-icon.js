// The name of a file, and its thumbnail or the icon of its type. They are parts of folderview.js, and also stand in other rows of files.

/** @typedef {{ name: string, kind?: string, path?: string, size?: number, date?: string, note?: string, [more: string]: any }} Entry kind is "dir" for a folder */
/** @typedef {string | Blob | undefined | Promise<string | Blob | undefined>} Source the address or the data of a picture */

const sheet = 'M6 3.5v17h12V8l-4.5-4.5H6Zm7.5 0V8H18'

/** The outlines of all icons, in a square of 24 units. */
const outlines = {
  folder: 'M3.5 6v13h17V8.5h-9L9.5 6h-6Z',
  picture: 'M4 5h16v14H4ZM4 16l5-5 4.5 4.5 2-2L20 18M15.5 9h.01',
  video: 'M4 5h16v14H4ZM10 9v6l5-3Z',
  sound: 'M9 17V6l10-2v11M9 17a2.5 2.5 0 1 1 0-.01M19 15a2.5 2.5 0 1 1 0-.01',
  document: sheet + 'M9 12.5h6M9 16h6',
  table: 'M4 5h16v14H4ZM4 10h16M4 14.5h16M10 5v14',
  archive: 'M4 5h16v4H4ZM5.5 9v10h13V9M10 12.5h4',
  file: sheet,
  previous: 'M15 5l-7 7 7 7',
  next: 'M9 5l7 7-7 7',
  close: 'M6 6l12 12M18 6 6 18',
}

const endings = {
  picture: /\.(png|jpe?g|gif|webp|avif|bmp|hei[cf]|tiff?|svg|dng|cr[23]|nef|arw)$/i,
  video: /\.(mp4|m4v|mkv|mov|webm|avi|mpe?g|ogv)$/i,
  sound: /\.(mp3|m4a|aac|flac|og[ag]|opus|wav)$/i,
  document: /\.(pdf|txt|md|rtf|docx?|odt|pptx?|odp|epub)$/i,
  table: /\.(xlsx?|ods|[ct]sv)$/i,
  archive: /\.(zip|tar|t?gz|bz2|xz|zst|7z|rar|iso|dmg)$/i,
}

/** @type {(name: string) => string} */
export const typeOf = name => Object.keys(endings).find(type => endings[type].test(name)) ?? 'file'

/** @type {(name: string) => boolean} Only a try shows whether this browser can display it. */
export const isPicture = name => typeOf(name) === 'picture'

/** @type {(name: string) => boolean} */
export const isViewable = name => ['picture', 'video'].includes(typeOf(name))

/**
 * make creates an element with these properties. Strings among the children stay text, and false ones are left out.
 * @param {string} name
 * @param {Record<string, any>} properties
 * @param {...any} children
 * @returns {any}
 */
export function make(name, properties, ...children) {
  const element = document.createElement(name)
  for (const [key, value] of Object.entries(properties)) {
    if (key === 'role' || key.startsWith('aria-')) element.setAttribute(key, value)
    else element[key] = value
  }
  element.append(...children.filter(Boolean))
  return element
}

// The ways to split a long name into its start and its end, the best one first.
const splits = [
  /^(.{7,}?)([ _-].{4,11})$/u, // the last short words
  /^(.{7,})([ _-][^ _-]{12,16})$/u, // the last word
  /^(.{7,})(\P{M}.{9})$/u, // the last ten characters
]

const rightToLeft = /[\u0590-\u08ff]/ // such a name stays whole, because its parts would swap places

/**
 * makeName returns the element for a visible name. Where it has only one line, the style cuts its middle, between words if
 * possible, and keeps its end.
 * @type {(name: string) => HTMLElement}
 */
export function makeName(name) {
  const split = !rightToLeft.test(name) && splits.find(split => split.test(name))
  const parts = split ? split.exec(name).slice(1) : [name]
  return make('bdi', { className: 'fv-name', title: name }, ...parts.map(part => make('span', {}, part)))
}

/** @param {string} name a key of outlines */
export function drawIcon(name) {
  const [icon, path] = ['svg', 'path'].map(tag => document.createElementNS('http://www.w3.org/2000/svg', tag))
  icon.setAttribute('viewBox', '0 0 24 24')
  icon.setAttribute('aria-hidden', 'true')
  path.setAttribute('d', outlines[name])
  icon.append(path)
  return icon
}

/**
 * fileIcon returns the icon of a file's type. That of a picture turns into its thumbnail when it comes into sight.
 * @param {{ name?: string, kind?: string }} file
 * @param {() => Source} [load]
 * @returns {HTMLElement}
 */
export function fileIcon({ name = '', kind }, load) {
  const type = kind === 'dir' ? 'folder' : typeOf(name)
  const icon = make('span', { className: 'fv-icon fv-' + type }, drawIcon(type))
  if (load && type === 'picture') {
    loaders.set(icon, load)
    watcher ??= new IntersectionObserver(noteSight)
    watcher.observe(icon)
  }
  return icon
}

const panoramaRatio = 2.5 // a square of a wider thumbnail would be blurred
const loadsMax = 4 // at a time: a browser has six connections to a server, and clicks need some of them
/** @type {WeakMap<Element, () => Source>} */
const loaders = new WeakMap()
/** @type {Set<Element>} icons in sight that wait for their turn */
const waiting = new Set()
/** @type {IntersectionObserver} */
let watcher
let loads = 0

/** @param {IntersectionObserverEntry[]} changes */
function noteSight(changes) {
  for (const { target, isIntersecting } of changes) {
    if (isIntersecting) waiting.add(target)
    else waiting.delete(target)
  }
  loadWaiting()
}

function loadWaiting() {
  for (const icon of waiting) {
    if (loads === loadsMax) return
    waiting.delete(icon)
    watcher.unobserve(icon)
    loads++
    loadImage(loaders.get(icon)).then(image => {
      if (image) icon.replaceChildren(image)
      icon.classList.toggle('fv-panorama', image?.naturalWidth > panoramaRatio * image?.naturalHeight)
      loads--
      loadWaiting()
    })
  }
}

/**
 * loadImage returns a loaded picture, or nothing if there is none, if it is damaged, or if signal has ended the wait.
 * @param {() => Source} load
 * @param {AbortSignal} [signal]
 * @returns {Promise<HTMLImageElement | undefined>}
 */
export async function loadImage(load, signal) {
  const source = await Promise.resolve().then(load).catch(() => undefined)
  if (!source || signal?.aborted) return undefined
  const address = typeof source === 'string' ? source : URL.createObjectURL(source)
  const image = make('img', { alt: '', draggable: false, decoding: 'async', src: address })
  const loaded = await new Promise(resolve => {
    image.onload = () => resolve(true)
    image.onerror = () => resolve(false)
    signal?.addEventListener('abort', () => resolve(false))
  })
  if (address !== source) URL.revokeObjectURL(address)
  if (loaded) return image
  image.removeAttribute('src') // ends the request
}
