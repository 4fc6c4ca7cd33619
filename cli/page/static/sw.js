// The service worker of the page. It opens the page without the web host, and receives files from the
// share menu of Android. Transfers do not pass through it.

const page = new URL('./', location.href).href

addEventListener('install', event => {
  skipWaiting()
  event.waitUntil(caches.open('page').then(cache => cache.add(page)))
})
addEventListener('activate', event => event.waitUntil(clients.claim()))

addEventListener('fetch', event => {
  const { request } = event
  const { search, href } = new URL(request.url)
  if (request.mode !== 'navigate' || href.replace(search, '').replace(/#.*|index\.html$/g, '') !== page) return
  if (request.method === 'POST') event.respondWith(keep(request).catch(() => Response.redirect('./', 303)))
  else event.respondWith(load(request))
})

// keep stores what the user shares, so that the page can read it.
async function keep (request) {
  const form = await request.formData()
  await caches.delete('shared')
  const cache = await caches.open('shared')
  let n = 0
  for (const file of form.getAll('files')) {
    if (file.name) await cache.put('shared/' + n++, new Response(file, { headers: { 'X-Name': encodeURIComponent(file.name), 'Content-Type': file.type || 'application/octet-stream' } }))
  }
  const text = ['title', 'text', 'url'].map(field => form.get(field)).filter(Boolean).join('\n')
  if (text) await cache.put('shared/text', new Response(text))
  return Response.redirect('./?shared', 303)
}

// load prefers the newest page of the web host, and uses the stored one if it can't be reached.
async function load (request) {
  const cache = await caches.open('page')
  try {
    const answer = await fetch(request)
    if (answer.ok) await cache.put(page, answer.clone())
    return answer
  } catch (error) {
    const stored = await cache.match(page)
    if (stored) return stored
    throw error
  }
}
