# Delays and drops the packets in netfilter's queue 0: delay.pl SECONDS
# Unlike netem, this needs no module that a host's kernel may lack. It keeps the packets in order.
use strict;
use warnings;
use Time::HiRes 'time';

my ($DELAY_SECONDS, $JITTER_SECONDS, $LOSS) = (0.020, 0.005, 0.01);
my $end = time + shift;

# From linux/netlink.h and linux/netfilter/nfnetlink_queue.h.
my ($AF_NETLINK, $SOCK_RAW, $NETLINK_NETFILTER, $SOL_SOCKET, $SO_RCVBUFFORCE) = (16, 3, 12, 1, 33);
my ($MSG_PACKET, $MSG_VERDICT, $MSG_CONFIG) = (0x300, 0x301, 0x302);
my ($CFG_CMD, $CFG_PARAMS, $CFG_QUEUE_MAXLEN, $VERDICT_HDR) = (1, 2, 3, 2);
my ($CMD_BIND, $COPY_META, $DROP, $ACCEPT) = (1, 1, 0, 1);

socket my $netlink, $AF_NETLINK, $SOCK_RAW, $NETLINK_NETFILTER or die "Cannot open netlink: $!\n";
setsockopt $netlink, $SOL_SOCKET, $SO_RCVBUFFORCE, 16 * 1024 * 1024 or die "Cannot enlarge the buffer: $!\n";

sub send_message {
  my ($type, $attribute, $value) = @_;
  my $body = pack 'x4 S S a* x!4', 4 + length $value, $attribute, $value;
  syswrite $netlink, pack('L S S x8', 16 + length $body, $type, 1) . $body or die "Cannot write to netlink: $!\n";
}

sub send_verdict { send_message($MSG_VERDICT, $VERDICT_HDR, pack 'N N', @_) }

send_message($MSG_CONFIG, $CFG_CMD, pack 'C x3', $CMD_BIND);
send_message($MSG_CONFIG, $CFG_PARAMS, pack 'N C', 0, $COPY_META);
send_message($MSG_CONFIG, $CFG_QUEUE_MAXLEN, pack 'N', 10_000);

my @delayed;
vec(my $readable = '', fileno $netlink, 1) = 1;
while (time < $end) {
  send_verdict($ACCEPT, (shift @delayed)->{id}) while @delayed && $delayed[0]{due} <= time;
  my $timeout = (@delayed ? $delayed[0]{due} : $end) - time;
  next if select(my $ready = $readable, undef, undef, $timeout > 0 ? $timeout : 0) < 1;
  sysread $netlink, my $message, 4096 or die "Cannot read from netlink: $!\n";
  my ($type, $error, $id) = unpack 'x4 S x10 l x4 N', $message;
  die "Netfilter returned the error $error.\n" if $type != $MSG_PACKET;
  if (rand() < $LOSS) { send_verdict($DROP, $id) }
  else { push @delayed, { id => $id, due => time + $DELAY_SECONDS + $JITTER_SECONDS * (2 * rand() - 1) } }
}
send_verdict($ACCEPT, $_->{id}) for @delayed;
