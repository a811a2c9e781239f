target_sources(firn_metadata PRIVATE
  replay_setting.h)
