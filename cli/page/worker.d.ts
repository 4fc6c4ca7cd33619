// The globals of a service worker, which TypeScript knows only as members of ServiceWorkerGlobalScope.

declare const clients: Clients
declare function skipWaiting (): Promise<void>
declare function addEventListener<Name extends keyof ServiceWorkerGlobalScopeEventMap> (
  name: Name, listener: (event: ServiceWorkerGlobalScopeEventMap[Name]) => void): void
