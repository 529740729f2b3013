/*
 * Forwards IPv4 packets between the tun devices "wan" of two network namespaces, with a delay, a bandwidth, a drop-tail
 * queue and random loss. It replaces netem, which small kernels lack.
 *
 * usage: packet-line NAMESPACE NAMESPACE DELAY_MS BITS_PER_SECOND LOSS_PERCENT QUEUE_BYTES
 *
 * Each character on standard input is a command: u (up), s (stall: packets wait in the queue), d (down: packets are
 * dropped), and c, which prints the counters. The program exits when its input closes.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define SLOTS 4096

struct packet {
  /* When the packet entered the queue, and later when it arrives. All times are in seconds. */
  double time;
  int length;
  unsigned char data[1500];
};

/* A ring in which [arrived, sent) are in transit, and [sent, queued) wait in the queue. */
static struct direction {
  struct packet ring[SLOTS];
  long arrived, sent, queued, queue_bytes;
  /* When the line has finished sending its current packet. */
  double free_at;
} directions[2];

static double delay, bytes_per_second, loss;
static long queue_bytes_max, wire_bytes, handshakes;
static char state = 'u';

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static int open_tun(const char *namespace) {
  char path[256];
  snprintf(path, sizeof path, "/run/netns/%s", namespace);
  struct ifreq request = {.ifr_name = "wan", .ifr_flags = IFF_TUN | IFF_NO_PI};
  int tun = setns(open(path, O_RDONLY), CLONE_NEWNET) < 0 ? -1 : open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (tun >= 0 && ioctl(tun, TUNSETIFF, &request) == 0) return tun;
  perror("cannot create a tun device");
  exit(1);
}

static int is_syn_ack(const unsigned char *ip) { return ip[9] == 6 && (ip[4 * (ip[0] & 15) + 13] & 0x12) == 0x12; }

static void enqueue(struct direction *way, int tun) {
  for (;;) {
    struct packet *packet = &way->ring[way->queued % SLOTS];
    packet->length = read(tun, packet->data, sizeof packet->data);
    if (packet->length <= 0) return;
    if (state == 'd' || packet->data[0] >> 4 != 4) continue;
    wire_bytes += packet->length;
    handshakes += is_syn_ack(packet->data);
    int is_full = way->queue_bytes + packet->length > queue_bytes_max || way->queued - way->arrived == SLOTS - 1;
    if (is_full || drand48() < loss) continue;
    packet->time = now();
    way->queue_bytes += packet->length;
    way->queued++;
  }
}

/* Sends and delivers the packets that are due. Returns when the next one is due, or `next` if that is sooner. */
static double advance(struct direction *way, int tun, double next) {
  double time = now();
  if (state == 'd') way->queued = way->sent, way->queue_bytes = 0;
  while (state == 'u' && way->sent < way->queued && way->free_at <= time) {
    struct packet *packet = &way->ring[way->sent++ % SLOTS];
    if (way->free_at < packet->time) way->free_at = packet->time;
    way->free_at += packet->length / bytes_per_second;
    way->queue_bytes -= packet->length;
    packet->time = way->free_at + delay;
  }
  if (state == 'u' && way->sent < way->queued && way->free_at < next) next = way->free_at;
  for (; way->arrived < way->sent; way->arrived++) {
    struct packet *packet = &way->ring[way->arrived % SLOTS];
    if (packet->time > time) return packet->time < next ? packet->time : next;
    if (write(tun, packet->data, packet->length) < 0) perror("cannot deliver a packet");
  }
  return next;
}

static void obey(void) {
  char command;
  if (read(0, &command, 1) != 1) exit(0);
  if (command == 'c') {
    dprintf(1, "%ld %ld\n", wire_bytes, handshakes);
    return;
  }
  /* The line cannot make up for the time of a stall. */
  if (state == 's') directions[0].free_at = directions[1].free_at = now();
  state = command;
}

int main(int count, char **args) {
  if (count != 7) return 2;
  struct pollfd files[] = {{open_tun(args[1]), POLLIN, 0}, {open_tun(args[2]), POLLIN, 0}, {0, POLLIN, 0}};
  delay = atof(args[3]) / 1000;
  bytes_per_second = atof(args[4]) / 8;
  loss = atof(args[5]) / 100;
  queue_bytes_max = atol(args[6]);
  srand48(getpid());
  for (;;) {
    double next = now() + 60;
    for (int side = 0; side < 2; side++) next = advance(&directions[side], files[1 - side].fd, next);
    double wait = next - now();
    poll(files, 3, wait > 0 ? (int)(wait * 1000) + 1 : 0);
    for (int side = 0; side < 2; side++)
      if (files[side].revents & POLLIN) enqueue(&directions[side], files[side].fd);
    if (files[2].revents) obey();
  }
}
