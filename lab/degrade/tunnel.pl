# Carries the packets of the device vpn0 over UDP, like a mesh VPN without encryption:
#   tunnel.pl SECONDS PORT ADDRESS=ENDPOINT=DELAY_MS...
# A packet for ADDRESS is sent to ENDPOINT after its delay. Packets stay in order.
use strict;
use warnings;
use IO::Socket::INET;
use List::Util 'min';
use Time::HiRes 'time';

my $end = time + shift;
my $port = shift;
my %peers;
for (@ARGV) {
  my ($address, $endpoint, $delay_ms) = split /=/;
  $peers{inet_aton $address} = { to => pack_sockaddr_in($port, inet_aton $endpoint), delay => $delay_ms / 1000, queue => [] };
}

# From linux/if_tun.h and asm-generic/socket.h.
my ($TUNSETIFF, $IFF_TUN, $IFF_NO_PI, $SO_RCVBUFFORCE) = (0x400454ca, 0x1, 0x1000, 33);
my $BATCH_PACKETS = 64;

open my $device, '+<:raw', '/dev/net/tun' or die "Cannot open /dev/net/tun: $!\n";
my $request = pack 'Z16 s x22', 'vpn0', $IFF_TUN | $IFF_NO_PI;
ioctl $device, $TUNSETIFF, $request or die "Cannot attach to vpn0: $!\n";
$device->blocking(0);
my $socket = IO::Socket::INET->new(Proto => 'udp', LocalPort => $port, Blocking => 0) or die "Cannot listen: $!\n";
setsockopt $socket, SOL_SOCKET, $SO_RCVBUFFORCE, 16 * 1024 * 1024 or die "Cannot enlarge the buffer: $!\n";

my $readable = '';
vec($readable, fileno $_, 1) = 1 for $device, $socket;
while (time < $end) {
  my @due = map { @{$_->{queue}} ? $_->{queue}[0][0] : () } values %peers;
  my $timeout = min($end, @due) - time;
  select(my $ready = $readable, undef, undef, $timeout > 0 ? $timeout : 0);
  # A packet that cannot be sent or delivered is lost, as on any network.
  for (1 .. $BATCH_PACKETS) {
    sysread $socket, my $packet, 2048 or last;
    syswrite $device, $packet;
  }
  for (1 .. $BATCH_PACKETS) {
    sysread $device, my $packet, 2048 or last;
    my $peer = $peers{substr $packet, 16, 4} or next;
    push @{$peer->{queue}}, [time + $peer->{delay}, $packet];
  }
  for my $peer (values %peers) {
    my $queue = $peer->{queue};
    send $socket, (shift @$queue)->[1], 0, $peer->{to} while @$queue && $queue->[0][0] <= time;
  }
}
