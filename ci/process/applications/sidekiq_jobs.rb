# Jobs of the Sidekiq test; the worker loads this file, and `ruby sidekiq_jobs.rb` asks for one of each kind.
# NORN_PORT and NORN_DB: the server and its database; OUT: the file to which each job that is done adds a line.
require "sidekiq"

redis = { url: "redis://127.0.0.1:#{ENV.fetch("NORN_PORT")}/#{ENV.fetch("NORN_DB", "0")}" }
Sidekiq.configure_client { |config| config.redis = redis }
Sidekiq.configure_server do |config|
  config.redis = redis
  config.options[:poll_interval_average] = 0.2
end

class Note
  include Sidekiq::Worker
  sidekiq_options retry: 3
  sidekiq_retry_in { 0 }

  def perform(word, failures)
    tries = Sidekiq.redis { |connection| connection.incr("tries:#{word}") }
    raise "not yet" if tries <= failures
    File.open(ENV.fetch("OUT"), "a") { |file| file.puts("#{word} #{tries}") }
  end
end

if $PROGRAM_NAME == __FILE__
  Note.perform_async("now", 0)
  Note.perform_in(0.5, "later", 0)
  Note.perform_async("again", 1)
end
