# Tests the ports between machines for `covey cluster init` and `add`. Changes nothing. It uses only
# the modules of perl-base, which every Debian and Ubuntu system has.
#
#   perl probe-ports.pl TOKEN PORT/PROTOCOL...
#
# 1. Listens on those ports, and responds to each connection or test datagram with the token. Prints
#    "listens PORT/PROTOCOL" for each port that was free, and then "ready".
# 2. Reads one line with the endpoints to test, each as ADDRESS:PORT/PROTOCOL. Prints "refused ENDPOINT"
#    or "dropped ENDPOINT" for each one that does not respond, and then "done".
# 3. Keeps listening until its input is closed.
use strict;
use warnings;
use Errno qw(ECONNREFUSED EINPROGRESS);
use IO::Select;
use IO::Socket::INET;

my $TIMEOUT_SECONDS = 4;
my $POLL_SECONDS = 0.25;
my $REQUEST = 'covey port test';
# Releases the ports even if the SSH connection is lost without notice.
alarm 90;
$| = 1;
$SIG{PIPE} = 'IGNORE';

my ($token, @ports) = @ARGV;
my $readers = IO::Select->new(\*STDIN);
my $writers = IO::Select->new;
# Both are keyed by socket: the protocols of the listeners, and the tests that have no result yet.
my (%protocol_of, %pending);

sub listen_on {
  my ($port, $protocol) = split m{/}, $_[0];
  my @options = $protocol eq 'tcp' ? (Listen => 128, ReuseAddr => 1) : ();
  my $socket = IO::Socket::INET->new(LocalPort => $port, Proto => $protocol, @options) or return;
  $socket->blocking(0);
  $protocol_of{$socket} = $protocol;
  $readers->add($socket);
  print "listens $_[0]\n";
}

sub respond {
  my ($listener) = @_;
  if ($protocol_of{$listener} eq 'tcp') {
    my $client = $listener->accept or return;
    syswrite $client, $token;
  } else {
    my $sender = recv $listener, my $datagram, 100, 0;
    send $listener, $token, 0, $sender if $sender && $datagram eq $REQUEST;
  }
}

sub finish_test {
  my ($socket, $error) = @_;
  my $test = delete $pending{$socket};
  print $error == ECONNREFUSED ? 'refused' : 'dropped', " $test->{endpoint}\n" if $error;
  $_->remove($socket) for $readers, $writers;
}

sub start_test {
  my ($endpoint) = @_;
  my ($address, $port, $protocol) = split m{[:/]}, $endpoint;
  my $socket = IO::Socket::INET->new(Proto => $protocol) or die "Cannot create a socket: $!\n";
  $socket->blocking(0);
  $pending{$socket} = { socket => $socket, endpoint => $endpoint, is_udp => $protocol eq 'udp' };
  ($protocol eq 'udp' ? $readers : $writers)->add($socket);
  return if connect $socket, pack_sockaddr_in($port, inet_aton($address));
  finish_test($socket, $! + 0) if $! != EINPROGRESS;
}

# Handles the sockets that are ready. Returns true if the input can be read.
sub poll_sockets {
  my ($readable, $writable) = IO::Select->select($readers, $writers, undef, $POLL_SECONDS);
  finish_test($_, $_->sockopt(SO_ERROR)) for @{ $writable || [] };
  my $has_input = 0;
  for my $socket (@{ $readable || [] }) {
    if ($protocol_of{$socket}) {
      respond($socket);
    } elsif ($pending{$socket}) {
      finish_test($socket, defined recv($socket, my $datagram, 100, 0) ? 0 : $! + 0);
    } else {
      $has_input = 1;
    }
  }
  return $has_input;
}

listen_on($_) for @ports;
print "ready\n";
1 until poll_sockets();
start_test($_) for split ' ', <STDIN> // exit;
my $deadline = time + $TIMEOUT_SECONDS;
my $sent_at = 0;
while (%pending && time <= $deadline) {
  # A datagram can be lost, so it is repeated every second. If it cannot be sent, the test times out.
  if ($sent_at != time) {
    $sent_at = time;
    send $_->{socket}, $REQUEST, 0 for grep { $_->{is_udp} } values %pending;
  }
  exit if poll_sockets();
}
finish_test($_->{socket}, -1) for my @unanswered = values %pending;
print "done\n";
1 until poll_sockets();
