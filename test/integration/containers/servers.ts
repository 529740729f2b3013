// Containers that stand in for an operator's servers. They run systemd and sshd, and have neither Skerry nor Node.js.

/** `LoadCredential` needs shared mounts, which systemd sets up by itself only outside a container. */
const boot = 'mount --make-rshared / && exec /usr/lib/systemd/systemd SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1';

export const createServerNetwork =
  'podman network create --subnet 10.0.0.0/16 --gateway 10.0.0.254 --disable-dns servers';

/**
 * The command that boots a server, whose container is named after its address. systemd needs CAP_SYS_ADMIN for the sandbox of
 * a unit. The container is not privileged, so the kernel's settings stay read-only.
 */
export function bootServer(address: string, flags = ''): string {
  return `podman run -d --name ${address} --systemd always --cap-add SYS_ADMIN --network servers --ip ${address} ${flags} \\
    --entrypoint sh server -c '${boot}'`;
}

/** The command that runs a script as root on a server. */
export function asRootOn(address: string, script: string): string {
  return `podman exec -i ${address} bash -e << 'END'\n${script}\nEND`;
}
