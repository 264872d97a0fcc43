orlop_library(flow USES cluster backend store host ec archive meta net os base)
# The simulation of replication takes over time, the calls between nodes, and the loss of disks.
if(TARGET flow_sim_replica_test)
  foreach(f clock_mono_ns clock_sleep_ns rpc_fanout rpc_call rpc_call_with rpc_send rpc_start rpc_begin flow__claim
          store_lacks store_home_survives store_name_end store_name_confirm store_name_replace store_commit_page store_takes_groups store_stage_group rpc_bulk_is_sharing sem_wait_for
          flow__release_later flow__layout_repair random_u64
          flow__slice_remove flow__small_max flow__replica_sync_locked flow__local_is_large flow__size_is_large
          flow__placeholder_check_list random_id store_open_object store_check store_admit store_put_begin store_put_commit store_doubt flow__mend_later
          flow__peer_write flow__sweep_parts_soon flow__local_rows flow__pin flow__pins_retain crew_run
          http_client_end rpc_finish flow__layout_is_open task_start clock_mono_coarse_ns flow__report_at store_crashed flow__baseline_end)
    target_link_options(flow_sim_replica_test PRIVATE -Wl,--wrap=${f})
  endforeach()
endif()
# So does the simulation of listings.
if(TARGET flow_list_many_test)
  foreach(f clock_mono_ns rpc_fanout flow__survey flow__uncovered)
    target_link_options(flow_list_many_test PRIVATE -Wl,--wrap=${f})
  endforeach()
endif()
if(TARGET flow_list_by_owner_test)
  foreach(f cluster_pin cluster_unpin snapshot_ref cluster_has_lease snapshot_bucket_by_id store_scan_next)
    target_link_options(flow_list_by_owner_test PRIVATE -Wl,--wrap=${f})
  endforeach()
endif()
if(TARGET flow_own_pins_test)
  foreach(f task_start task_wake_at clock_mono_ns cluster_pin cluster_unpin cluster_open_epoch cluster_rpc rpc_fanout pool_groups)
    target_link_options(flow_own_pins_test PRIVATE -Wl,--wrap=${f})
  endforeach()
endif()
# The tests of the declared calls collect them from the tables of routes.
foreach(t flow_calls_test flow_calls_fuzz)
  if(TARGET ${t})
    target_link_options(${t} PRIVATE -Wl,--wrap=rpc_server_add)
    target_compile_definitions(${t} PRIVATE RECORDED_CALLS="${CMAKE_SOURCE_DIR}/tests/released/calls.txt")
  endif()
endforeach()
# The test of passes plays the other targets.
if(TARGET flow_repair_pass_test)
  foreach(f clock_mono_ns cluster_pin cluster_unpin cluster_wait_open cluster_rpc cluster_time_ns snapshot_bucket_at
          snapshot_bucket_by_id cluster_is_ending rpc_call rpc_call_with rpc_fanout flow__replica_sync flow__ask_repair
          cluster_has_lease cluster_gate_enter cluster_gate_leave flow__claim flow__unclaim)
    target_link_options(flow_repair_pass_test PRIVATE -Wl,--wrap=${f})
  endforeach()
endif()
# The fuzz target for messages between sites sends no requests and does not wait.
if(TARGET flow_site_message_fuzz)
  foreach(f backend_s3_call backends_reload clock_sleep_ns fsync fdatasync)
    target_link_options(flow_site_message_fuzz PRIVATE -Wl,--wrap=${f})
  endforeach()
endif()
