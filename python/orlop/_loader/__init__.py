"""The loader behind `orlop.torch.Samples`: passes, positions, and the frameworks around it."""
