/**
 * Returns a container's short ID, which Docker resolves even after the container is renamed. An
 * alias cannot be added on a network that the container has already joined, and its address may be
 * reused by another container.
 */
export const upstreamName = (id: string): string => id.slice(0, 12);

/** Whether Caddy can resolve the short ID. Go's resolver rejects all-digit names (1 ID in 281). */
export const hasUpstreamName = (id: string): boolean => /\D/.test(upstreamName(id));
